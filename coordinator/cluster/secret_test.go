package cluster

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReadSecret(t *testing.T) {
	dir := t.TempDir()
	for _, c := range []struct {
		name, text string
		mode       os.FileMode
		want       string
	}{
		{"good", " 0123456789abcdef0123456789abcdef\n", 0o600, ""},
		{"read-only", "0123456789abcdef", 0o400, ""},
		{"group may write", "0123456789abcdef", 0o660, "chmod 600"},
		{"world", "0123456789abcdef", 0o604, "chmod 600"},
		{"writable", "0123456789abcdef", 0o602, "chmod 600"},
		{"short", "tooshort\n", 0o600, "too few"},
		{"empty", "", 0o600, "too few"},
		{"largest", strings.Repeat("x", maxSecret), 0o600, ""},
		{"huge", strings.Repeat("x", maxSecret+1), 0o600, "more than"},
	} {
		path := filepath.Join(dir, c.name)
		if err := os.WriteFile(path, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(path, c.mode); err != nil { // regardless of the umask
			t.Fatal(err)
		}
		s, err := ReadSecret(path)
		switch {
		case c.want == "" && (err != nil || string(s.bytes) != strings.TrimSpace(c.text)):
			t.Errorf("%s: %v", c.name, err)
		case c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), path)):
			t.Errorf("%s: %v; want %q", c.name, err, c.want)
		case err != nil && len(c.text) > 8 && strings.Contains(err.Error(), c.text):
			t.Errorf("%s: the secret is in the message", c.name)
		}
	}
	shared := filepath.Join(dir, "shared")
	if err := errors.Join(os.WriteFile(shared, []byte("0123456789abcdef"), 0o600), os.Chmod(shared, 0o640)); err != nil {
		t.Fatal(err)
	}
	if _, err := ReadSecret(shared); (err == nil) != (os.Getuid() == 0) { // root may let a group read it
		t.Errorf("mode 0640 of user %d: %v", os.Getuid(), err)
	}
	if os.Getuid() == 0 && os.Chown(shared, 1, 1) == nil {
		if _, err := ReadSecret(shared); err == nil || !strings.Contains(err.Error(), "chmod 600") {
			t.Errorf("mode 0640 of another user: %v", err)
		}
	}
	absent := filepath.Join(dir, "absent")
	for path, want := range map[string]string{dir: "is a directory",
		absent: "openssl rand -hex 32 > " + absent + " && chmod 600 " + absent} {
		if _, err := ReadSecret(path); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", path, err, want)
		}
	}
}

func TestSecretDoesNotPrint(t *testing.T) {
	path, s, err := WriteSecret(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	raw := string(s.bytes)
	for _, f := range []string{"%v", "%+v", "%#v", "%s", "%q"} {
		if got := fmt.Sprintf(f, struct{ S Secret }{s}); strings.Contains(got, raw) || strings.Contains(got, fmt.Sprint(s.bytes)) {
			t.Errorf("%s prints it: %s", f, got)
		}
	}
	again, err := ReadSecret(path)
	if err != nil || !bytes.Equal(again.bytes, s.bytes) {
		t.Errorf("read back: %v", err)
	}
	other, _, _ := WriteSecret(t.TempDir())
	if b, _ := os.ReadFile(other); string(bytes.TrimSpace(b)) == raw {
		t.Error("two secrets are equal")
	}
}

// The key must not change, since members of different releases have to agree on it. The expected value is RFC 5869
// with SHA-256 and no salt, computed with Python's hmac.
func TestGossipKey(t *testing.T) {
	key, err := gossipKey([]byte("0123456789abcdef"))
	if got := hex.EncodeToString(key); err != nil || got != "7f382ec411d596615c9c863ea6e595f1e2fdf460f71cbb972d09a6e314dfe1c6" {
		t.Errorf("key %s, %v", got, err)
	}
}

// The package installs the key for group busbw, so changing its owner does not help another user.
func TestServiceKeyRemedy(t *testing.T) {
	const key = serviceDir + "/secret"
	if got := serviceKeyRemedy(key, false); !strings.Contains(got, "usermod -aG busbw") || strings.Contains(got, "chown") {
		t.Errorf("outside the group: %s", got)
	}
	if got := serviceKeyRemedy(key, true); !strings.Contains(got, "chown root:busbw "+key) {
		t.Errorf("in the group: %s", got)
	}
}

func TestKeyInPlaceOfItsPathIsNotShown(t *testing.T) {
	hexKey := strings.Repeat("0123456789abcdef", 4)
	for _, key := range []string{hexKey, strings.Repeat(hexKey, 8), "q83vEjRWeJC/q83vEjRWeJC+q83vEjRWeJCrze8SNFY="} {
		for _, path := range []string{key, filepath.Join(t.TempDir(), key)} { // worker.yaml adds its directory
			if _, err := ReadSecret(path); err == nil || strings.Contains(err.Error(), key[:8]) {
				t.Errorf("%s: %v", path, err)
			}
		}
	}
	if _, err := ReadSecret("no/such/key"); err == nil || !strings.Contains(err.Error(), "no/such/key") {
		t.Errorf("expected the path: %v", err)
	}
}
