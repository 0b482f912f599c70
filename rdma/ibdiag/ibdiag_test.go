package ibdiag

import (
	"strings"
	"testing"
)

const up = "[  ] ==( 4X   53.125 Gbps Active/  LinkUp)==> "

// TestFormats parses the same cable from each format.
func TestFormats(t *testing.T) {
	for text, format := range map[string]Format{
		"Switch: 0xa1 leaf1:\n 2 7" + up + `5 1[  ] "gpu1 mlx5_0" ( )`:                       LinkInfo,
		"> Switch 0xa1 leaf1:\n> 2 7" + up + `5 1[  ] "gpu1 mlx5_0" ( )`:                     LinkInfo,
		`0xa1 "  leaf1" 2 7` + up + `0xb1 5 1[  ] "gpu1 mlx5_0" ( )`:                         LinkInfo,
		"SW 2 7 0xa1 4x HDR - CA 5 1 0xb1 ( 'leaf1 ' - 'gpu1 mlx5_0' )":                      PortList,
		"Switch 8 \"S-00a1\" # \"leaf1\"\n[7] \"H-b1\"[1](b1) # \"gpu1 mlx5_0\" lid 5 4xHDR": Topology,
	} {
		links := Parse(strings.Lines(text))
		if len(links) != 1 {
			t.Fatalf("%q: got %d links, want 1", text, len(links))
		}
		l := links[0]
		if l.Format != format || !l.Up() || l.Width != 4 || l.Speed != "HDR" && l.Rate != "4X 53.125 Gbps" {
			t.Errorf("%q: got %+v", text, l)
		}
		if e := l.Local; e.Kind != Switch || e.Description != "leaf1" || e.Port != 7 || NormalizeGUID(e.GUID) != "a1" {
			t.Errorf("%q: local end %+v", text, e)
		}
		if e := l.Remote; e.Kind != Adapter || e.Description != "gpu1 mlx5_0" || e.Port != 1 {
			t.Errorf("%q: remote end %+v", text, e)
		}
	}
}

func TestDownAndDegradedLinks(t *testing.T) {
	links := Parse(strings.Lines(`0xa1 "s" 2 1[  ] ==(  Down/ Polling)==>  [  ] "" ( )` + "\n" +
		`0xb1 "gpu1 mlx5_0" 5 1` + up + `0xa1 2 2[  ] "s" ( Could be 106.25 Gbps)`))
	if len(links) != 2 {
		t.Fatalf("got %d links, want 2", len(links))
	}
	if l := links[0]; l.Up() || l.Width != 0 || l.Phys != "Polling" || l.Local.Kind != Switch {
		t.Errorf("link that is down: %+v", l)
	}
	if l := links[1]; l.CouldBe != "Could be 106.25 Gbps" || l.Local.Kind != Adapter || l.Remote.Kind != Switch {
		t.Errorf("degraded link: %+v", l)
	}
}

func TestErrorSummaryIsNoHeading(t *testing.T) {
	for line, want := range map[string]bool{
		"## Suppressed:": true, "## Suppressed: PortXmitWait VL15Dropped": true, "## Thresholds: [PortRcvErrors = 10]": true,
		"##          9 ports checked, 0 ports have errors beyond threshold": true, "## Summary": false, "## gpu01": false,
	} {
		if IsErrorSummary(line) != want {
			t.Errorf("%q: want %v", line, want)
		}
	}
}

func FuzzParsers(f *testing.F) {
	f.Add("Errors for \"a\"\n GUID 0x1 port 1: [PortRcvErrors == 3]\n## Summary: 2 nodes checked\n## Thresholds: [PortRcvErrors = 1]\n")
	f.Add("-----\nLinks\n-E- Links Check finished with errors\n-E- Link: a/U1/P1<-->b/U1/P2 - slow\n-W- x\n a : 1\n-I- Links   0   1\n")
	f.Add("query failed on leaf2, Lid 6 port 255\numad (DR path slid 0; dlid 0; 0,1 Attr 0x11:0) bad status 110\n")
	f.Add("Switch: 0xa1 leaf1:\n 0 7" + up + `0 1[  ] "gpu1 mlx5_0" ( )`)
	f.Fuzz(func(t *testing.T, text string) {
		rows := len(Parse(strings.Lines(text)))
		for _, report := range ParseErrors(strings.Lines(text)) {
			rows = max(rows, len(report.Ports))
		}
		warnings := ParseWarnings(strings.Lines(text))
		rows = max(rows, warnings.Undiscovered+len(warnings.FailedLIDs))
		for _, run := range ParseDiagnet(strings.Lines(text)) {
			rows = max(rows, len(run.Messages)+len(run.Summary))
		}
		if lines := strings.Count(text, "\n") + 1; rows > lines {
			t.Errorf("%d rows from %d lines", rows, lines)
		}
	})
}
