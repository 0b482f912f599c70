package cluster

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"errors"
	"fmt"
	"math/big"
	"net"
	"reflect"
	"time"

	"busbw/reports/base/textfmt"
)

// Fingerprint is the SHA-256 of a member's certificate (DER).
type Fingerprint [sha256.Size]byte

func (f Fingerprint) String() string { return base64.RawStdEncoding.EncodeToString(f[:]) }

// ParseFingerprint is the inverse of String.
func ParseFingerprint(s string) (f Fingerprint, err error) {
	b, err := base64.RawStdEncoding.DecodeString(s)
	if err != nil || len(b) != len(f) {
		return f, fmt.Errorf("certificate fingerprint %q: expected %d bytes in base64", textfmt.Clean(s, 64), len(f))
	}
	return Fingerprint(b), nil
}

// An Identity is a self-signed certificate that lives as long as its process. A worker's is trusted because its
// fingerprint came by gossip. A caller's is trusted because it proves knowledge of the secret: the caller may learn
// of a worker long before the worker learns of the caller.
type Identity struct {
	cert        tls.Certificate
	Fingerprint Fingerprint
}

// NewIdentity generates a worker's key and certificate.
func NewIdentity() (*Identity, error) { return newIdentity("busbw", nil) }

// NewCaller generates the key and certificate of a client on host: a coordinator, or a worker that calls another.
func NewCaller(s Secret, host string) (*Identity, error) {
	return newIdentity(textfmt.Clean(host, MaxHost), s.proof)
}

// newIdentity stores the proof in the certificate's subject key identifier. A TLS client sends its certificate
// last, so only a worker with the expected fingerprint ever sees a proof.
func newIdentity(name string, proof func(ed25519.PublicKey) ([]byte, error)) (*Identity, error) {
	pub, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return nil, err
	}
	// The validity period is wide and never checked: node clocks differ, and only the pinned fingerprint matters.
	tmpl := &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{CommonName: name},
		NotBefore: time.Unix(0, 0), NotAfter: time.Now().AddDate(50, 0, 0),
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	if proof != nil {
		if tmpl.SubjectKeyId, err = proof(pub); err != nil {
			return nil, err
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, tmpl, pub, key)
	if err != nil {
		return nil, fmt.Errorf("certificate: %w", err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("certificate: %w", err)
	}
	return &Identity{tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, sha256.Sum256(der)}, nil
}

// ErrUnknownMember ends a handshake with a peer that is not a member.
var ErrUnknownMember = errors.New("certificate is not that of a member of this cluster")

// ServerTLS returns a configuration that accepts only the clients for which known returns true.
func (id *Identity) ServerTLS(known func(*tls.ConnectionState) bool) *tls.Config {
	return id.config(func(cs *tls.ConnectionState) error {
		if !known(cs) {
			return ErrUnknownMember
		}
		return nil
	})
}

// ClientTLS returns a configuration that accepts only the server with the fingerprint want.
func (id *Identity) ClientTLS(want Fingerprint) *tls.Config {
	return id.config(func(cs *tls.ConnectionState) error {
		if f, _ := PeerFingerprint(cs); f != want {
			return fmt.Errorf("%w: its fingerprint is %.8s…, gossip announced %.8s…", ErrUnknownMember, f, want)
		}
		return nil
	})
}

func (id *Identity) config(verify func(*tls.ConnectionState) error) *tls.Config {
	return &tls.Config{
		Certificates: []tls.Certificate{id.cert},
		MinVersion:   tls.VersionTLS13,
		ClientAuth:   tls.RequireAnyClientCert,
		// There is no certificate authority. VerifyConnection is the whole check, and runs on both sides of every
		// handshake.
		InsecureSkipVerify:     true,
		SessionTicketsDisabled: true,
		VerifyConnection: func(cs tls.ConnectionState) error {
			if len(cs.PeerCertificates) == 0 {
				return ErrUnknownMember
			}
			return verify(&cs)
		},
	}
}

// PeerFingerprint returns the fingerprint of the peer's certificate.
func PeerFingerprint(cs *tls.ConnectionState) (Fingerprint, bool) {
	if cs == nil || len(cs.PeerCertificates) == 0 {
		return Fingerprint{}, false
	}
	return sha256.Sum256(cs.PeerCertificates[0].Raw), true
}

// IsCertificateRejected reports whether err is the bad_certificate alert (RFC 8446) that ErrUnknownMember causes at
// the peer. crypto/tls does not export the type of a received alert, so its number is read by reflection.
func IsCertificateRejected(err error) bool {
	const badCertificate = 42
	received, ok := errors.AsType[*net.OpError](err)
	if !ok || received.Op != "remote error" { // an alert that this side sent has another Op
		return false
	}
	alert := reflect.ValueOf(received.Err)
	return alert.Kind() == reflect.Uint8 && alert.Uint() == badCertificate
}
