package profile

import (
	"bytes"
	"testing"

	"busbw/reports/testkit/recordtest"
)

func TestAStoredProfileHasTheSameLimits(t *testing.T) {
	found := FoundInResults(recordtest.HGXH100(2).Run("nccl"))
	for _, name := range []string{Auto, "hgx-h100-ndr", "hgx-b300", "gb300-nvl72"} {
		for _, network := range []string{"", "4x200-roce", "16x200-efa"} {
			p := NewAuto()
			if name != Auto {
				p, _ = Builtin(name)
			}
			if n, err := ParseNetwork(network); err == nil {
				p = p.WithNetwork(n)
			}
			stored, err := p.ForRun(network)
			if err != nil {
				t.Fatal(err)
			}
			back, err := OfRun(*stored)
			if err != nil {
				t.Fatalf("%s on %q: %v", name, network, err)
			}
			want, _ := p.For(found).YAML()
			if got, _ := back.For(found).YAML(); !bytes.Equal(got, want) || back.Flags() != p.Flags() || back.Implied {
				t.Errorf("%s on %q: %s is\n%s\nwant\n%s", name, network, back.Flags(), got, want)
			}
		}
	}
}
