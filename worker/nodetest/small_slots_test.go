package nodetest

import (
	"encoding/json"
	"path"
	"regexp"
	"testing"
)

// A card in an x4 slot limits GPUDirect through its switch. Without a shared switch, it does not limit the NIC's tests.
func TestSmallSlotLimitsThePathOfItsSwitch(t *testing.T) {
	t.Parallel()
	for sharesSwitch, want := range map[bool]int{true: 31, false: 63} { // Gb/s of Gen3 x4 and x8
		p := labServer()
		if sharesSwitch {
			p.Slots = []Slot{{Port: "17:00.0", GPUs: []string{"1a:00.0", "1b:00.0"}, NICs: p.Slots[2].NICs[:1]}}
		}
		m := New(p, 1)
		card := m.PCI(m.gpus[0])
		m.Put(card+"/current_link_width", "4")
		m.putAll(path.Dir(card), map[string]string{"current_link_width": "4", "max_link_width": "4"})
		_, out, errs := run(t, m, "topo", "--format", "json")
		var gbps float64
		field := regexp.MustCompile(`"pcie_path_gbps": *([\d.]+)`).FindStringSubmatch(out)
		if field == nil || json.Unmarshal([]byte(field[1]), &gbps) != nil || int(gbps) != want {
			t.Errorf("shared switch %t: %g Gb/s, expected %d; %s", sharesSwitch, gbps, want, errs)
		}
	}
}
