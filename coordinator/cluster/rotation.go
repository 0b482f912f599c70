package cluster

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"
)

// secretPollInterval is the time between two reads of the secret's files.
const secretPollInterval = 5 * time.Second

// installKeys makes a keyring encrypt with the secret's key, and decrypt with all that the secret accepts. It reports
// whether it removed a key.
func installKeys(ring *memberlist.Keyring, s Secret) (removed bool, err error) {
	var keys [][]byte
	for _, k := range s.keys() {
		key, err := gossipKey(k)
		if err == nil {
			err = ring.AddKey(key)
		}
		if err != nil {
			return false, fmt.Errorf("gossip key: %w", err)
		}
		keys = append(keys, key)
	}
	if err := ring.UseKey(keys[0]); err != nil {
		return false, fmt.Errorf("gossip key: %w", err)
	}
	// From the end: RemoveKey moves the later keys while memberlist may read them.
	for _, key := range slices.Backward(slices.Clone(ring.GetKeys())) {
		if slices.ContainsFunc(keys, func(k []byte) bool { return bytes.Equal(k, key) }) {
			continue
		}
		if err := ring.RemoveKey(key); err != nil {
			return removed, fmt.Errorf("gossip key: %w", err)
		}
		removed = true
	}
	return removed, nil
}

// followSecret applies changes of the secret's files until gossip stops. While they are invalid, the keys stay.
func (g *Gossip) followSecret(first Secret, interval time.Duration) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for failing := false; ; {
		select {
		case <-g.running.Done():
			return
		case <-tick.C:
		}
		s, err := readSecret(first.path, first.ofWorker)
		if err == nil {
			err = g.setSecret(s)
		}
		if err != nil && !failing {
			g.log.Warn("the keys stay as they are", "error", err)
		}
		failing = err != nil
	}
}

// setSecret replaces the keys of gossip and TLS.
func (g *Gossip) setSecret(s Secret) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if slices.EqualFunc(s.keys(), g.secret.keys(), bytes.Equal) {
		return nil
	}
	caller, err := NewCaller(s, g.self.Host)
	if err != nil {
		return err
	}
	removed, err := installKeys(g.keyring, s)
	if err != nil {
		return err
	}
	switched := !bytes.Equal(s.bytes, g.secret.bytes)
	g.log.Info("keys changed", "accepted", len(s.keys()), "switched", switched)
	g.keySwitched = g.keySwitched || switched
	g.secret, g.caller, g.keyRetired = s, caller, g.keyRetired || removed
	return nil
}

// CallerIdentity returns a certificate with which a worker calls others. It proves the current key.
func (g *Gossip) CallerIdentity() *Identity {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.caller
}

func (g *Gossip) hasSwitchedKey() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.keySwitched
}
