package main

import (
	"errors"
	"maps"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/measure"
)

func TestSSHRefusesContradictions(t *testing.T) {
	for args, want := range map[string]string{
		"run --ssh a --join 127.0.0.1:1":  "omit --join",
		"run --ssh a --local 1x2":         "omit --local",
		"run --ssh a --secret-file key":   "omit --secret-file",
		"run --ssh a,b --nodes 3":         "2 hosts",
		"run --ssh a,b --nodelist c":      "--nodelist names c",
		"accept --ssh a,b --only c":       "--only names c",
		"check --ssh a --exclude a":       "no host",
		"topo --ssh=":                     "no host",
		"run --ssh=-oProxyCommand=x":      "host name",
		"run --ssh a --ssh-program=-c":    "path of a program",
		"run --sizes 8":                   "requires --ssh",
		"pairs --ssh a,b --from some.txt": "--from",
	} {
		refused(t, want, strings.Fields(args+" --ssh-command false")...)
	}
}

func TestNextCommandKeepsSSH(t *testing.T) {
	t.Setenv("BUSBW_JOIN", "127.0.0.1:1")
	t.Setenv("BUSBW_SECRET_FILE", "key")
	file := t.TempDir() + "/hosts"
	clitest.WriteFile(t, file, "\ufeff# new nodes\r\nme@n1 slots=8\r\nme@n2 slots=8 # the last")
	f := &runFlags{caseFlags: newCaseFlags()}
	cmd := f.newCommand()
	args := []string{"--ssh", file, "--ssh", "x", "--ssh-command", "ssh -p 2222", "--ssh-program", "/opt/busbw", "--sudo", "--iface", "ib0"}
	if err := errors.Join(cmd.ParseFlags(args), f.cluster.resolve(cmd.Flags())); err != nil {
		t.Fatal(err)
	}
	const want = "busbw pairs --ssh me@n1:8,me@n2:8,x --ssh-command 'ssh -p 2222' --ssh-program /opt/busbw --sudo --iface ib0"
	if got := f.command("pairs"); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestResumeRunsNoStoredCommand(t *testing.T) {
	stored := &measure.Manifest{Flags: map[string][]string{"ssh": {"a,b"}, "ssh-command": {"other"}}}
	for args, wantHosts := range map[string]string{"--ssh-command other": "a,b", "--join 127.0.0.1:1": ""} {
		cmd := sweepCommand()
		err := errors.Join(cmd.ParseFlags(strings.Fields(args)), restoreFlags(stored, cmd.Flags()))
		if got := cmd.Flag("ssh").Value.String(); err != nil || got != wantHosts {
			t.Errorf("%s: hosts %q, %v", args, got, err)
		}
	}
	if restoreFlags(stored, sweepCommand().Flags()) == nil {
		t.Error("a file has set --ssh-command")
	}
}

func TestMpirunWarning(t *testing.T) {
	for _, c := range []struct {
		env   map[string]string
		warns bool
	}{
		{nil, false},
		{map[string]string{"OMPI_COMM_WORLD_SIZE": "1", "OMPI_COMM_WORLD_RANK": "0"}, false},
		{map[string]string{"OMPI_COMM_WORLD_SIZE": "2", "OMPI_COMM_WORLD_RANK": "0"}, true},
		{map[string]string{"OMPI_COMM_WORLD_SIZE": "2", "OMPI_COMM_WORLD_RANK": "1"}, false},
		{map[string]string{"PMI_SIZE": "16", "PMI_RANK": "0"}, true},
	} {
		got := mpirunWarning(func(name string) string { return c.env[name] }, []string{"run", "--output", "a b"})
		if strings.HasSuffix(got, "busbw run --output 'a b' --ssh HOSTS") != c.warns {
			t.Errorf("%v: %q", c.env, got)
		}
	}
}

func TestOnlyTheCommandLineAllowsSudo(t *testing.T) {
	refused(t, "--sudo requires --ssh", "check", "--sudo")
	if restoreFlags(&measure.Manifest{Flags: map[string][]string{"ssh": {"a"}, "sudo": {"true"}}}, sweepCommand().Flags()) == nil {
		t.Error("a file has set --sudo")
	}
}

func TestSSHForwardsTheVariablesOfDrivers(t *testing.T) {
	want := map[string]string{"CUDA_DEVICE_ORDER": "PCI_BUS_ID", "MLX5_SCATTER_TO_CQE": "0", "IBV_FORK_SAFE": "1", "RDMAV_FORK_SAFE": ""}
	for name, value := range want {
		t.Setenv(name, value)
	}
	t.Setenv("SLINGSHOT_VNIS", "1024")
	if o, err := new(clusterFlags).sshOptions(nil); err != nil || !maps.Equal(o.DriverVariables, want) {
		t.Errorf("%v, %v", o.DriverVariables, err)
	}
}

// Release 0.13 stored the command whole.
func TestResumeRepeatsNoStoredPassword(t *testing.T) {
	stored := &measure.Manifest{Flags: map[string][]string{"ssh": {"a"}, "ssh-command": {"sshpass -p planted ssh"}}}
	err := restoreFlags(stored, sweepCommand().Flags())
	if err == nil || strings.Contains(err.Error(), "planted") || !strings.Contains(err.Error(), "--ssh-command") {
		t.Error(err)
	}
	if got := resumeCommand([]string{"busbw", "run", "--ssh-command", "sshpass -p planted ssh"}, "f"); strings.Contains(got, "planted") {
		t.Error(got)
	}
	refused(t, "by your command", "run", "--ssh", "a", "--ssh-command", "(redacted)")
}
