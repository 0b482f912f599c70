package nodetest

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

// The real tools are tested in rdma/ibsimtest. These scripts show that the GUIDs of real workers are joined with theirs.
func TestAcceptNamesBothEndsOfACable(t *testing.T) {
	p, dir := platform("hgx-h100"), t.TempDir()
	first, second := New(p, 1), New(p, 2)
	join := start(t, first, second)
	writeProfile(t, dir, p.Profile, testLimits)

	guid := strings.ReplaceAll(second.Text(filepath.Join(second.Port("mlx5_2"), "../../node_guid")), ":", "")
	links := fmt.Sprintf("Ca\t1 \"H-%s\"\t# \"localhost HCA-3\"\n", guid) +
		fmt.Sprintf("[1](%s)\t\"S-00000000000000a1\"[4]\t# lid 5 lmc 0 \"MF0;leaf2:MQM9700/U1\" lid 2 4xNDR\n", guid)
	for name, text := range map[string]string{
		"ibnetdiscover": "#!/bin/sh\ncat <<'END'\n" + links + "END\n",
		"ibqueryerrors": "#!/bin/sh\n[ -e $0.ran ] && echo '   GUID 0xa1 port 4: [LinkDownedCounter == 2]'\ntouch $0.ran\n" +
			"echo '## Summary: 1 nodes checked'; echo '##          64 ports checked'\n",
		"cables.csv": "node,device,port,leaf,leaf port,serial\n" + second.Host + ",mlx5_2,1,leaf2,4,MT4711\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	flags := strings.Fields("accept --output out --nodes 2 --profile ./own.yaml --time 2ms --bytes 64K --watch 0s --switch-counters")
	flags = append(flags, "--memory", "host") // quicker
	code, screen, errs := outsideWith(t, dir, []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "COLUMNS=200"}, slices.Concat(flags, join)...)
	statuses, _ := os.ReadFile(filepath.Join(dir, "out/node_status.txt"))
	cable := record.Cable{Node: second.Host, Device: "mlx5_2", Port: 1, Switch: "leaf2", SwitchPort: "4", Serial: "MT4711"}
	named, _, _ := strings.Cut(cable.String(), " (")
	if want := fmt.Sprintf("passed %s\nfailed %s\n", first.Host, second.Host); code != 3 || string(statuses) != want ||
		!strings.Contains(screen, named) || !strings.Contains(screen, "--switch-counters=true") {
		t.Errorf("exit %d\n%s%s%s", code, statuses, screen, errs)
	}
	t.Log(errs + screen)
	if code, page, errs := outside(t, dir, "report", "--format", "html", "out"); code != 3 || !strings.Contains(page, named) {
		t.Errorf("read back: exit %d, and the page lacks %q\n%s", code, named, errs)
	}
}
