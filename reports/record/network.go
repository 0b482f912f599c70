package record

// Network describes the data ports of a node. Rates are in Gb/s per direction, and absent if unknown.
type Network struct {
	Ports int     `json:"ports"`          // a bond, or an adapter with planes, is one port
	Gbps  float64 `json:"gbps"`           // of each port
	Link  string  `json:"link,omitempty"` // "InfiniBand", "Ethernet" or "EFA"

	LinkGbps float64 `json:"link_gbps,omitempty"` // of one plane, or of one member of a bond
	Planes   bool    `json:"planes,omitempty"`    // a pair test loads one plane, but all members of a bond

	Cards    int     `json:"cards,omitempty"`     // adapters; the ports of one share its PCIe link
	MaxGbps  float64 `json:"max_gbps,omitempty"`  // of an adapter's chip
	PathGbps float64 `json:"path_gbps,omitempty"` // data that PCIe carries between an adapter and its GPU
	HostGbps float64 `json:"host_gbps,omitempty"` // the same for host memory

	HostCards int `json:"host_cards,omitempty"` // adapters that divide the link of HostGbps among them, if there are several

	TrainedDown bool `json:"trained_down,omitempty"` // the links of PathGbps are built for more
}

// NICSlot is what PCIe carries for one data NIC, in Gb/s per direction. The fields are as in Network.
type NICSlot struct {
	NIC      string  `json:"nic"`
	PathGbps float64 `json:"path_gbps"`
	HostGbps float64 `json:"host_gbps,omitempty"`
}
