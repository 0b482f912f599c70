package nodetest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// oldXid returns the log of a GPU that timed out nine days ago, and was reset.
func oldXid(address string) string {
	at := time.Now().AddDate(0, 0, -9).Format(time.RFC3339) + " gpu kernel: NVRM: Xid (PCI:" + address + "): "
	return at + "119, pid=4242, Timeout after 6s of waiting for RPC response from GPU2 GSP!\n" +
		at + "154, GPU recovery action changed from 0x0 (None) to 0x1 (GPU Reset Required)\n" +
		at + "154, GPU recovery action changed from 0x1 (GPU Reset Required) to 0x0 (None)\n"
}

func TestAgeAndSizeOfErrors(t *testing.T) {
	afterReset := func(m *Machine) { m.Put("var/log/kern.log", oldXid("0000:19:00")) }
	for name, c := range map[string]struct {
		on    string
		plant func(*Machine)
		want  record.Verdict
		names string
	}{
		"an Xid before a reset": {"hgx-h100", afterReset, record.Warn, "9 days"},
		"old replays":           {"hgx-h100", nvmlSettings("0.replays=1000000"), record.Warn, "link 5"},
		"a flapping NVLink":     {"gb200-nvl72", nvmlSettings("0.link14_recoveries=505"), record.Fail, "link 14"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := New(platform(c.on), 1)
			c.plant(m)
			_, out, _ := run(t, m, "check", "--format", "json", "--watch", "0")
			if found := problems(t, out); len(found) != 1 || found[0].Verdict != c.want || !strings.Contains(found[0].Got, c.names) {
				t.Errorf("%+v", found)
			}
		})
	}
}

// duringLoad replaces files of a started machine as soon as the acceptance in dir has its first result.
func duringLoad(t *testing.T, dir string, m *Machine, files map[string]string) {
	t.Helper()
	const marker = "sys/class/infiniband/mlx5_0/node_desc"
	all, _ := filepath.Glob(filepath.Join(filepath.Dir(m.Net), "*", marker))
	at := slices.IndexFunc(all, func(name string) bool {
		text, _ := os.ReadFile(name)
		return strings.HasPrefix(string(text), m.Host)
	})
	if at < 0 {
		t.Fatal("the machine was not found")
	}
	var planting sync.WaitGroup
	t.Cleanup(planting.Wait)
	planting.Go(func() {
		for ; t.Context().Err() == nil; time.Sleep(10 * time.Millisecond) {
			if info, err := os.Stat(dir + "/out/results.jsonl.zst"); err == nil && info.Size() > 0 {
				break
			}
		}
		for name, text := range files {
			name = strings.TrimSuffix(all[at], marker) + name
			if err := errors.Join(os.WriteFile(name+".new", []byte(text), 0o644), os.Rename(name+".new", name)); err != nil {
				t.Error(err)
			}
		}
	})
}

// acceptTwo returns the warnings and failures of the checks in an acceptance of two started machines, sorted.
func acceptTwo(t *testing.T, dir string, p *Platform, join []string) (a acceptance, found []string) {
	t.Helper()
	writeProfile(t, dir, p.Profile, testLimits)
	a = runAccept(t, dir, append(strings.Fields("--nodes 2 --profile ./own.yaml --time 2ms --bytes 64K --watch 10ms --memory host"), join...))
	for _, f := range a.findings {
		isChecked := slices.Contains([]string{findingid.GPUXid, findingid.RDMACounters, findingid.RDMAPKey}, f.ID)
		if isChecked && (f.Verdict == record.Fail || f.Verdict == record.Warn) {
			found = append(found, fmt.Sprint(f.Verdict, " ", f.Node, " ", f.ID, " ", f.Device.Name))
		}
	}
	slices.Sort(found)
	return a, found
}

// An old Xid stays one warning. A new one fails, and so does a RoCE cable that flaps under load.
func TestErrorsDuringAnAcceptance(t *testing.T) {
	p, dir := platform("hgx-h200"), t.TempDir()
	first, second := New(p, 1), New(p, 2)
	first.WithoutNCCL, second.WithoutNCCL = true, true
	first.Put("var/log/kern.log", oldXid("0000:19:00"))
	flaps := second.NICSlot("mlx5_2") + "/net/rdma2/carrier_down_count"
	second.Put(flaps, "1")
	join := start(t, first, second)
	duringLoad(t, dir, second, map[string]string{flaps: "2", "var/log/kern.log": "kernel: NVRM: Xid (PCI:0000:19:00): 119, Timeout"})
	want := []string{"fail hgx-h200-02 gpu-xid ", "fail hgx-h200-02 rdma-counters mlx5_2", "warn hgx-h200-01 gpu-xid "}
	if a, found := acceptTwo(t, dir, p, join); a.code != 3 || !slices.Equal(found, want) {
		t.Errorf("exit %d, found %q\n%s", a.code, found, a.output)
	}
}

func TestPortInAnotherPartition(t *testing.T) {
	p := platform("hgx-h100")
	first, second := New(p, 1), New(p, 2)
	first.WithoutNCCL, second.WithoutNCCL = true, true
	second.Put(second.Port("mlx5_2")+"/pkeys/0", "0x8002")
	a, found := acceptTwo(t, t.TempDir(), p, start(t, first, second))
	if a.code != 3 || !slices.Equal(found, []string{"fail hgx-h100-02 rdma-pkey mlx5_2"}) || strings.Contains(a.output, "selftest") {
		t.Errorf("exit %d, found %q\n%s", a.code, found, a.output)
	}
}
