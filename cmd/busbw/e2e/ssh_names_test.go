package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/store"
)

func TestSSHKeepsOrderAndKnowsHostNames(t *testing.T) {
	t.Parallel()
	l := newSSHLab(t, "", "")
	long := "job-worker-0." + strings.Repeat("job.", 20) + "svc"
	l.asRoot("echo " + l.addr(0) + " " + long + " >>hosts")
	clitest.WriteFile(t, l.home(2)+"/hosts", long+" port=22 slots=1\n"+l.addr(2)+":1\n"+l.addr(1)+":1\n")
	l.asRoot("chmod a+r " + l.home(2) + "/hosts")
	for i, c := range []struct {
		flags string
		hosts []string
	}{
		{"--nodelist ./hosts --exclude n2", []string{long, l.addr(1)}},
		{"--nodelist n1,n2", []string{l.addr(2), l.addr(1)}},
	} {
		l.run(exitOK, fmt.Sprint(sshRun, "--ssh ./hosts ", c.flags, " --output ", i, ".jsonl"))
		results, _, err := store.ReadFile(fmt.Sprint(l.home(2), "/", i, ".jsonl"))
		if err != nil {
			t.Fatal(err)
		}
		if r := results[0]; !slices.Equal(r.Hosts, c.hosts) || r.HostNames[l.addr(1)] != "n1" {
			t.Errorf("%s: ran on %q, with the host names %v", c.flags, r.Hosts, r.HostNames)
		}
	}
}
