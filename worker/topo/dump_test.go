package topo

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

// dumpCPU returns a CPU with a switch. Below it are a GPU, a NIC with the given link, and a second switch with another NIC.
func dumpCPU(host string, numa int, nicSpeed string, nicWidth int) string {
	return fmt.Sprintf(`<cpu host_hash="%[1]s" numaid="%[2]d"><pci busid="0000:%[2]d0:00.0" link_speed="16 GT/s" link_width="16">
		<pci busid="0000:%[2]d2:00.0" link_speed="32.0 GT/s PCIe" link_width="16">
			<gpu dev="%[2]d" sm="90"><nvlink target="fffffff:ffff:ff" count="18" tclass="0x068000"/></gpu></pci>
		<pci busid="0000:%[2]d3:00.0" link_speed="%[3]s" link_width="%[4]d"><nic><net name="a%[2]d" speed="400000" port="1"/></nic></pci>
		<pci busid="0000:%[2]d4:00.0"><pci busid="0000:%[2]d6:00.0" link_speed="32 GT/s" link_width="16">
			<nic><net name="b%[2]d+c%[2]d" speed="800000" port="1"/></nic></pci></pci>
		</pci></cpu>`, host, numa, nicSpeed, nicWidth)
}

func TestDumpPaths(t *testing.T) {
	all := ParseDumps("n", "log\n<system version=\"1\">"+dumpCPU("0x1", 0, "32 GT/s", 16)+dumpCPU("0x1", 1, "64.0 GT/s PCIe", 8)+"</system>")
	if len(all) != 1 {
		t.Fatalf("%d hosts", len(all))
	}
	got := all[0].WithAllAnomalies()
	if want := []string{record.PathSelf, "NV18", record.PathPIX, record.PathSYS, record.PathPXB, record.PathSYS}; !slices.Equal(got.Paths[0], want) || len(got.Odd) > 0 {
		t.Errorf("GPU0 has paths %v, want %v; anomalies %q", got.Paths[0], want, got.Odd)
	}
	if len(got.Shared) != 2 || got.Shared[0].Port != "0000:00:00.0" || got.Shared[0].Gen != 4 {
		t.Errorf("shared ports: %+v", got.Shared)
	}
}

// The hosts of an NVLink domain have the same PCI addresses, and are judged separately.
func TestDumpHosts(t *testing.T) {
	all := ParseDumps("n", "<system>"+dumpCPU("0x1", 0, "32 GT/s", 16)+dumpCPU("0x2", 0, "32 GT/s", 4)+"</system>")
	if len(all) != 2 {
		t.Fatalf("%d hosts", len(all))
	}
	healthy, narrow := all[0].WithAllAnomalies().Odd, all[1].WithAllAnomalies().Odd
	if len(healthy) != 0 || len(narrow) != 1 || !strings.Contains(narrow[0], "x4: 126 Gb/s raw, less than the 400 Gb/s of a0") {
		t.Errorf("anomalies %q and %q", healthy, narrow)
	}
}

// Published dumps have onboard Ethernet at 2.5 GT/s x1, and Slingshot NICs whose speed is a thousand times too high.
func TestDumpImplausibleLinks(t *testing.T) {
	for _, nic := range []string{
		`link_speed="2.5 GT/s" link_width="1"><nic><net name="eno1" speed="10000" port="0" gdr="0"/>`,
		`link_speed="16.0 GT/s PCIe" link_width="16"><nic><net name="cxi0" speed="200000000" port="1" gdr="1"/>`,
	} {
		all := ParseDumps("n", `<system><cpu><pci busid="0000:01:00.0" `+nic+`</nic></pci></cpu></system>`)
		if len(all) != 1 || len(all[0].NICs) != 1 || len(all[0].WithAllAnomalies().Odd) > 0 {
			t.Errorf("%s: %+v", nic, all)
		}
	}
}

func TestDumpLimits(t *testing.T) {
	const gpu = `<pci busid="0000:01:00.0"><gpu><nvlink count="2000000000"/></gpu></pci>`
	for name, rest := range map[string]string{
		"truncated": `<pci busid="0000:`,
		"deep":      strings.Repeat(`<pci busid="0000:02:00.0">`, 10000),
		"wide":      strings.Repeat(gpu, 2*maxColumns) + "</cpu></system>",
		"long":      strings.Repeat(" ", maxTopologyFile) + "</cpu></system>",
	} {
		all := ParseDumps("n", "<system><cpu>"+gpu+rest)
		if len(all) != 1 || all[0].Damage == "" || len(all[0].GPUs) > maxColumns || len(all[0].GPUs[0].NVLinks) > maxNVLinks {
			t.Errorf("%s: not reported as one incomplete host within the limits", name)
		}
	}
}

func FuzzDumps(f *testing.F) {
	f.Add("<system>" + dumpCPU("0x1", 0, "32 GT/s", 16) + "</system>")
	f.Add(`<system><cpu><nic><net/></nic><pci busid="0000:01:00.0" class="0x03"/></cpu>`)
	f.Fuzz(func(t *testing.T, text string) {
		for _, d := range ParseDumps("n", text) {
			if err := WriteText(io.Discard, d.WithAllAnomalies()); err != nil || len(d.Paths) != len(d.GPUs)+len(d.NICs) {
				t.Errorf("%v: %+v", err, d)
			}
		}
	})
}
