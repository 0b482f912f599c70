package cmdline

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

func plainCommands() []string {
	return []string{
		"ssh", "/usr/bin/ssh -p 2222", "ssh -4qp2222 -i '/my keys/id' -l root -F config", "ssh -J a:22,me@b -o StrictHostKeyChecking=accept-new",
		"ssh -oPasswordAuthentication=no -o 'PermitLocalCommand no' -o SendEnv=LANG", "ssh -i command -o IdentityFile=setenv",
	}
}

func secretCommands() []string {
	return []string{
		"sshpass -p planted ssh", "env SSHPASS=planted sshpass -e ssh", "SSHPASS=planted/ssh -q", "'wrap planted /bin/ssh'",
		"tsh ssh --token planted", "sshpass\t-p\tplanted\t/bin/ssh",
		"ssh -o 'ProxyCommand=connect planted'", "ssh -qo'proxycommand planted'", "ssh -v -o ' \"ProxyCommand\"\tplanted'",
		"ssh -o LocalCommand=planted", "ssh -o RemoteCommand=planted", "ssh -o KnownHostsCommand=planted", "ssh -oSetEnv=A=planted",
		"ssh -o Password=planted", "ssh -p planted", "ssh -J me:planted@a", "ssh -o ProxyJump=a,ssh://me:planted@b", "ssh --token=planted",
		"ssh jump sshpass -p planted ssh", "ssh -i 'planted", "ssh -q; echo planted", "ssh\n-p planted", `sshpass -p "it's planted" ssh`,
	}
}

func TestOnlyAPlainSSHIsRepeated(t *testing.T) {
	for _, command := range slices.Concat(plainCommands(), secretCommands()) {
		want := command
		if strings.Contains(command, "planted") {
			want = record.Redacted
		}
		got := Args([]string{"run", "--ssh-command", command, "--ssh-command=" + command, "--output", "key=1"})
		if !slices.Equal(got, []string{"run", "--ssh-command", want, "--ssh-command=" + want, "--output", "key=1"}) {
			t.Errorf("%q is repeated as %q", command, got)
		}
		report := func(command string) []byte {
			text, _ := json.Marshal([]string{`a "b"`, "omit --ssh-command or --ssh; then busbw accept --ssh-command " +
				textfmt.ShellQuote(command) + " --only 'n[1-2]'"})
			return text
		}
		if got := RedactStored(report(command)); string(got) != string(report(want)) {
			t.Errorf("%q in a stored report: %s", command, got)
		}
	}
	if got := Line([]string{"--env", "FI_TOKEN=a", "--env=NCCL_ALGO=Ring"}); got != "--env 'FI_TOKEN=(redacted)' --env=NCCL_ALGO=Ring" {
		t.Error(got)
	}
}

func TestHideSSHCommand(t *testing.T) {
	const output = "ssh: exec connect --token=planted to 2222; bad token planted"
	if got := HideSSHCommand(output, []string{"ssh", "-p", "2222"}); got != output {
		t.Error(got)
	}
	got := HideSSHCommand(output, []string{"ssh", "-o", "ProxyCommand=connect --token=planted"})
	if want := "ssh: exec (redacted) (redacted)=(redacted) to 2222; bad token (redacted)"; got != want {
		t.Error(got)
	}
}

// A stored report stays JSON, and shows of any command at most what a new one would.
func FuzzRedactStored(f *testing.F) {
	for _, command := range secretCommands() {
		f.Add(command)
	}
	f.Fuzz(func(t *testing.T, command string) {
		quoted := textfmt.ShellQuote(command)
		stored, _ := json.Marshal("--ssh-command " + quoted)
		var got string
		err := json.Unmarshal(RedactStored(stored), &got)
		if err != nil || quoted != command && got != Flag(SSHCommandFlag, command) && got != Flag(SSHCommandFlag, record.Redacted) {
			t.Errorf("%q: %q, %v", command, got, err)
		}
	})
}
