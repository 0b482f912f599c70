package nodetest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// disable takes a port down as "ip link set down" does.
func (c describedNIC) disable(m *Machine) {
	c.unplug(m)
	m.Put(m.Interface(c.netdev())+"/flags", "0x1002")
}

// hasStatus expects a status of busbw check, with and without profiles.
func (d *description) hasStatus(want string, plant func(*Machine)) func(*testing.T) error {
	return func(t *testing.T) (wrong error) {
		m := d.machine(1)
		plant(m)
		dir := install(t, m)
		for _, flags := range []string{"", "--profile auto", "--profile " + d.Profile} {
			_, out, errs := runIn(t, dir, m, strings.Fields("check --watch 0s --format status "+flags)...)
			if !strings.HasPrefix(out, want+" ") {
				wrong = errors.Join(wrong, fmt.Errorf("check %s: want %s: %s%s", flags, want, out, errs))
			}
		}
		return wrong
	}
}

// idleFunctionCases returns the cases of a machine whose data ports are virtual functions.
func (d *description) idleFunctionCases() []machineCase {
	data := d.dataNICs()
	applies := data[0].Switchdev != nil && d.Profile != ""
	disable := func(nics []describedNIC) func(*Machine) {
		return func(m *Machine) {
			for _, c := range nics {
				c.disable(m)
			}
		}
	}
	return []machineCase{
		{"one function idle", applies, d.hasStatus("unverified", disable(data[:1]))},
		{"half of the functions idle", applies, d.hasStatus("unverified", disable(everyOther(data)))},
		{"all functions idle", applies, d.hasStatus("unverified", disable(data))},
		{"idle functions and a dead plane", applies, d.hasStatus("failed", func(m *Machine) {
			disable(data)(m)
			m.Put(m.Interface(uplinkOf(data[0].netdev(), 1))+"/operstate", "down")
		})},
		{"a function that is up without a link", applies, d.hasStatus("failed", func(m *Machine) {
			data[0].unplug(m)
			m.Put(m.Interface(data[0].netdev())+"/flags", "0x1003")
		})},
	}
}

func TestANodeWithoutFabricCanFollowItsAdvice(t *testing.T) {
	t.Parallel()
	d := described(t, "nvidia-gb300-ib")
	m := d.withPortsDown(d.NICs)
	code, found := checkWith(t, m, "", "")
	advises := func(f record.Finding) bool {
		return f.ID == findingid.RDMAPortState && f.Verdict == record.Fail && strings.Contains(f.Remedy, "NCCL_IB_DISABLE=1 busbw run")
	}
	if code != 3 || !slices.ContainsFunc(found, advises) {
		t.Errorf("exit %d: %+v", code, found)
	}
	m.Put("etc/nccl.conf", "NCCL_IB_DISABLE=1")
	if code, out, errs := run(t, m, strings.Fields("run --op all_reduce --sizes 4096 -n 2 -w 0")...); code != 0 {
		t.Errorf("run: exit %d\n%s%s", code, out, errs)
	}
	if code, found := checkWith(t, d.withPortsDown(d.dataNICs()), "", "=mlx5_4,mlx5_5"); code != 0 {
		t.Errorf("with the other ports: exit %d: %+v", code, found)
	}
}
