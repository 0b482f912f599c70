package ssh

import (
	"strings"
	"testing"
)

// The texts are those of OpenSSH 9.2.
func TestExplainLogin(t *testing.T) {
	const closed = "kex_exchange_identification: Connection closed by remote host\r\nConnection closed by UNKNOWN port 65535\r\n"
	const dropped = "Connection closed by 192.0.2.1 port 22\r\n"
	for _, c := range []struct {
		stderr, reason string
		cause          Cause
	}{
		{"ssh: connect to host a port 22: No route to host\r\n", "No route to host", NoLogin},
		{"channel 0: open failed: connect failed: Connection refused\r\nstdio forwarding failed\r\n" + closed, "Connection refused", NoLogin},
		{closed, "by remote host", Throttled},
		{"Welcome to the jump host\n" + closed, "by remote host", Throttled},
		{"Connection reset by 192.0.2.1 port 22\r\n", "port 22", Throttled},
		{"Warning: Permanently added 'jump' (ED25519) to the list of known hosts.\r\n" + dropped, "port 22", Throttled},
		{"Welcome\nAccess denied by pam_slurm_adopt: you have no active jobs\n\r\n" + dropped, "no active jobs", Refused},
		{"Authorized use only.\nme@jump: Permission denied (publickey).\r\n" + closed, "me@jump: Permission denied (publickey)", Denied},
		{"Host key verification failed.\r\n", "verification failed", UnknownKey},
		{"@    WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED!     @\r\nHost key verification failed.\r\n", "CHANGED!", ChangedKey},
		{"Welcome\n\x1b[2JYour account has expired\n\n", "has expired", NoLogin},
	} {
		cause, reason := explainLogin(c.stderr)
		if cause != c.cause || !strings.HasSuffix(reason, c.reason) || strings.ContainsAny(reason, "\x1b\r\n") {
			t.Errorf("%q: cause %d, reason %q; want %d, %q", c.stderr, cause, reason, c.cause, c.reason)
		}
	}
}

func TestHostsShareALineAndARemedy(t *testing.T) {
	all := Failures{
		{Host: "n1", Cause: Denied, Reason: "me@n1: Permission denied (publickey)"},
		{Host: "n3", Cause: NoLogin, Reason: "ssh: connect to host n3 port 22: Connection refused"},
		{Host: "n2", Cause: Denied, Reason: "me@n2: Permission denied (publickey)"},
		{Host: "n4", Cause: NoLogin, Reason: "ssh: connect to host n4 port 22: No route to host"},
	}
	lines := all.Lines()
	if len(lines) != 3 || !strings.HasPrefix(lines[2], "n1, n2: ") || strings.Count(all.Error(), NoLogin.Remedy()) != 1 {
		t.Errorf("lines: %q", lines)
	}
}
