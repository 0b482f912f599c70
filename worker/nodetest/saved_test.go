package nodetest

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
)

// savedOutput returns what lscpu, nvidia-smi -L, lspci -vv and ibstat show of a machine's files.
func savedOutput(m *Machine) string {
	var b strings.Builder
	fmt.Fprintf(&b, "==> %s <==\n$ lscpu\nModel name: %s\n", m.Host, m.CPU.Model)
	if !m.GPU.AMD {
		b.WriteString("$ nvidia-smi -L\n")
		for i := range m.gpus {
			fmt.Fprintf(&b, "GPU %d: %s (UUID: GPU-%d)\n", i, m.GPU.Product, i)
		}
	}
	b.WriteString("$ lspci -D -vv\n")
	for _, address := range m.gpus {
		b.WriteString(lspciOf(m, m.PCI(address), "3D controller: "+strings.Replace(m.GPU.Product, "Tesla", "NVIDIA Tesla", 1)))
	}
	for _, nic := range visibleNICs(m.Platform) {
		class := "Infiniband"
		if nic.Ethernet {
			class = "Ethernet"
		}
		b.WriteString(lspciOf(m, m.NICSlot(nic.Name), class+" controller: Mellanox Technologies "+nic.Type))
	}
	for _, nic := range visibleNICs(m.Platform) {
		b.WriteString(ibstatOf(m, nic))
	}
	return b.String()
}

func ibstatOf(m *Machine, nic NIC) string {
	var ports []string
	for n := 1; ; n++ {
		at := fmt.Sprint(path.Dir(m.Port(nic.Name)), "/", n)
		state, exists := map[string]string{"1: DOWN": "Down", "4: ACTIVE": "Active"}[m.Text(at+"/state")]
		if !exists {
			break
		}
		_, physical, _ := strings.Cut(m.Text(at+"/phys_state"), " ")
		rate, _, _ := strings.Cut(m.Text(at+"/rate"), " ")
		ports = append(ports, fmt.Sprintf("\tPort %d:\n\t\tState: %s\n\t\tPhysical state: %s\n\t\tRate: %s\n\t\tLink layer: %s\n",
			n, state, physical, rate, m.Text(at+"/link_layer")))
	}
	return fmt.Sprintf("CA '%s'\n\tCA type: %s\n\tNumber of ports: %d\n%s", nic.Name, nic.Type, len(ports), strings.Join(ports, ""))
}

// lspciOf returns the entries of the device in a directory, and of the bridge above it.
func lspciOf(m *Machine, at, name string) string {
	link := func(dir, which string) string {
		speed, _, _ := strings.Cut(m.Text(dir+"/"+which+"_link_speed"), " ")
		return fmt.Sprintf("Speed %sGT/s, Width x%s", strings.TrimSuffix(speed, ".0"), m.Text(dir+"/"+which+"_link_width"))
	}
	entry := func(dir, title string) string {
		return fmt.Sprintf("%s %s\n\t\tLnkCap:\tPort #0, %s\n\t\tLnkSta:\t%s\n\n",
			path.Base(dir), title, link(dir, "max"), link(dir, "current"))
	}
	switch bus := strings.Split(path.Base(at), ":")[1]; {
	case m.Text(at+"/current_link_width") == "0":
		return path.Base(at) + " " + name + "\n\n"
	case strings.HasSuffix(at, ".0"):
		return entry(path.Dir(at), fmt.Sprintf("PCI bridge: Broadcom\n\tBus: secondary=%s, subordinate=%s", bus, bus)) + entry(at, name)
	}
	return entry(at, name)
}

func visibleNICs(p *Platform) (nics []NIC) {
	for _, s := range p.Slots {
		nics = append(nics, sliceutil.Filter(s.NICs, func(n NIC) bool { return !slices.Contains(p.Hidden, n.Name) })...)
	}
	return nics
}
