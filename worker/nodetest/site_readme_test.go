package nodetest

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/accept"
	"busbw/reports/record"
)

// A siteReport is what an acceptance at a site has printed and stored.
type siteReport struct {
	Nodes      []accept.NodeReport
	Conclusion struct{ Next string }

	dir, output string
}

func (s *site) read(name string) string {
	s.Helper()
	text, err := os.ReadFile(filepath.Join(s.home, name))
	if err != nil {
		s.Fatal(err)
	}
	return string(text)
}

// accept enters an acceptance, and reads the report that it names.
func (s *site) accept(line string, wantStatus int) (r siteReport) {
	s.Helper()
	r.output = s.enter(line, wantStatus)
	r.dir = regexp.MustCompile(`acceptance/[\w-]+`).FindString(r.output)
	if err := json.Unmarshal([]byte(s.read(r.dir+"/report.json")), &r); err != nil {
		s.Fatal(err)
	}
	return r
}

// next returns the command that the report advises, with a short soak.
func (r siteReport) next() string {
	command := regexp.MustCompile(`(\w+=\S+ )*busbw accept .*`).FindString(r.Conclusion.Next)
	return strings.Replace(command, "--soak 30m", "--soak 1s", 1)
}

func (r siteReport) expect(t *testing.T, status accept.Status, want ...string) {
	t.Helper()
	var nodes []string
	for _, n := range r.Nodes {
		if n.Status == status {
			nodes = append(nodes, n.Node)
		}
	}
	if slices.Sort(nodes); !slices.Equal(nodes, slices.Sorted(slices.Values(want))) {
		t.Errorf("%s: %q, want %q", status, nodes, want)
	}
}

// newUntidySite returns a site of three nodes, and the addresses in its host file.
func newUntidySite(t *testing.T, p *Platform) (s *site, hosts []string) {
	machines := withPacedNCCL(New(p, 1), New(p, 2), New(p, 3))
	s, hosts = newSite(t, built, machines...), []string{"10.1.0.2", "10.1.0.3", "10.1.0.1"}
	s.write("hosts", strings.Join(hosts, "\n")+"\n")
	return s, hosts
}

// The README's commands work at an untidy site, and a fault leads through the printed commands to the certificate.
// It runs alone, because its pairs are compared with each other on a real clock.
func TestUntidySite(t *testing.T) {
	// Both GPUs share one NIC. Five NICs would be compared with each other, and the noise of the fakes would decide.
	p := storageServer(eth200.Rate)
	p.Slots = p.Slots[1:]
	p.Slots[0].GPUs = []string{"3a:00.0", "3b:00.0"}
	s, hosts := newUntidySite(t, p)
	s.write("own.yaml", "name: own\n"+testLimits) // the fakes cannot reach the rates of a built-in profile
	s.enter(shortened("busbw run --ssh ./hosts --op all_reduce --output run.jsonl"), 0)
	sweep := s.enter(shortened("busbw sweep --ssh ./hosts --engine nccl --env NCCL_ALGO=Tree -b 1K"), 0)
	ports := advisedPorts(s.enter(shortened("busbw check --ssh ./hosts"), 0))
	if ports != "NCCL_IB_HCA='^=mlx5_8,mlx5_9'" || advisedPorts(sweep) != ports {
		t.Errorf("check advises %q, and the sweep %q", ports, advisedPorts(sweep))
	}

	nvml := s.nodes[2].dir + "/lib/fakenvml.conf"
	s.asRoot(s.login, "echo 1.remap_pending=1 >>"+nvml)
	first := s.accept(ports+" "+shortened("busbw accept --ssh ./hosts --profile ./own.yaml")+" --time 20ms", 3) // 2 ms are too noisy
	first.expect(t, accept.Failed, "10.1.0.3")
	first.expect(t, accept.Passed, "10.1.0.1", "10.1.0.2")

	s.asRoot(s.login, "sed -i s/1.remap_pending=1/1.remapped=1/ "+nvml) // the GPU was reset
	expectAll(t, first.next(), ports, "--only 10.1.0.3")
	last := s.accept(s.accept(first.next(), 0).next(), 0)
	last.expect(t, accept.Passed, hosts...)
	if last.next() != "" || advisedPorts(last.output) != "" {
		t.Errorf("the last acceptance still advises %q and %q", last.next(), advisedPorts(last.output))
	}
	expectAll(t, s.read(last.dir+"/report.md"), "usb0", "ACS", "--sudo")
	for _, name := range []string{"run.jsonl", last.dir + "/results.jsonl.zst"} {
		all := s.results(name)
		i := slices.IndexFunc(all, func(r record.Result) bool { return r.Scope == record.GlobalScope && r.Nodes == len(hosts) })
		if i < 0 || !slices.Equal(all[i].Hosts, hosts) {
			t.Errorf("%s has no collective in the order of the host file", name)
		}
	}
}

// Without RDMA, NCCL keeps its dead end. No node is blamed for that, unless it alone has one.
func TestUntidySiteWithoutRDMA(t *testing.T) {
	requireAllPlatforms(t)
	t.Parallel()
	s, hosts := newUntidySite(t, platform("ethernet-1"))
	line := shortened("busbw accept --ssh ./hosts --min 0.00001 --min-both 0.00001")
	first := s.accept(line, 3)
	first.expect(t, accept.Unverified, hosts...)
	expectAll(t, first.output, bmcAddress)
	expectAll(t, first.next(), "--iface bond0")
	s.accept(first.next(), 0).expect(t, accept.Passed, hosts...)

	s.asRoot(s.sshds[0], "ip link delete usb0")
	s.asRoot(s.sshds[2], "ip link delete usb0")
	alone := s.accept(line, 3)
	alone.expect(t, accept.Unverified, "10.1.0.2") // its hardware may be healthy
	alone.expect(t, accept.Passed, "10.1.0.1", "10.1.0.3")
}
