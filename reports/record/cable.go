package record

// Cable is the far end of a node's port.
type Cable struct {
	Node       string `json:"node"`
	Device     string `json:"device"`         // "mlx5_2"
	Port       int    `json:"port,omitempty"` // of the device, from 1
	Switch     string `json:"switch"`
	SwitchPort string `json:"switch_port,omitempty"`
	Serial     string `json:"serial,omitempty"` // of the cable
	Source     string `json:"source"`           // "ibnetdiscover", "cables.csv of 2026-03-01"
}

// String returns "gpu03 mlx5_2:1 to leaf2 port 4, serial MT2312 (from cables.csv of 2026-03-01)".
func (c Cable) String() string {
	text := c.Node + " " + Device{Name: c.Device, Port: c.Port}.String() + " to " + c.Switch
	if c.SwitchPort != "" {
		text += " port " + c.SwitchPort
	}
	if c.Serial != "" {
		text += ", serial " + c.Serial
	}
	return text + " (from " + c.Source + ")"
}

// SwitchPorts counts the switch ports to which the tested ports are connected.
type SwitchPorts struct {
	Examined int      `json:"examined"` // their error counters were read before and after the load
	Total    int      `json:"total"`
	Why      []string `json:"why,omitempty"` // the others were not examined
}

// TestedPort is a port of a node that an acceptance has tested.
type TestedPort struct {
	Node   string
	Device Device
	NIC    NIC  // zero if the node's topology lacks it
	Silent bool // its worker no longer answers
}
