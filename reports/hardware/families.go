package hardware

import "slices"

// Family is an architecture of GPUs for data centers. The zero value is unknown.
type Family string

// The families.
const (
	Pascal    Family = "pascal"
	Volta     Family = "volta"
	Ampere    Family = "ampere"
	Hopper    Family = "hopper"
	Blackwell Family = "blackwell"
	AMD       Family = "amd"
)

// NVLink is a generation of NVLink, with the rates of one link in GB/s per direction. The zero value is unknown.
type NVLink struct {
	Generation    int
	SignalingGBps float64 // as nvidia-smi prints it
	GBps          float64 // of payload
}

// family is a row of families.
type family struct {
	name         Family
	nvlink       NVLink
	boardGBps    float64  // from one GPU of its usual board to all others, per direction
	capabilities []string // compute capabilities of the GPUs with this NVLink
}

var families = []family{
	{Pascal, NVLink{1, 20, 20}, 80, []string{"6.0"}},
	{Volta, NVLink{2, 25.781, 25}, 150, []string{"7.0", "7.5"}},
	{Ampere, NVLink{3, 25, 25}, 300, []string{"8.0", "8.6"}},
	{Hopper, NVLink{4, 26.562, 25}, 450, []string{"9.0"}},
	{Blackwell, NVLink{5, 53.125, 50}, 900, []string{"10.0", "10.3"}},
	{AMD, NVLink{}, 7 * 64, nil}, // the Infinity Fabric of an MI300X
}

func findFamily(matches func(family) bool) family {
	if i := slices.IndexFunc(families, matches); i >= 0 {
		return families[i]
	}
	return family{}
}

func (f Family) row() family { return findFamily(func(x family) bool { return x.name == f }) }

// NVLink returns the links of the family's GPUs.
func (f Family) NVLink() NVLink { return f.row().nvlink }

// BoardGBps returns the rate per direction from one GPU of the family's usual board to all others, or 0 if it is unknown.
func (f Family) BoardGBps() float64 { return f.row().boardGBps }

// NVLinkAt returns the links of a GPU with a compute capability such as "9.0".
func NVLinkAt(capability string) NVLink {
	return findFamily(func(x family) bool { return slices.Contains(x.capabilities, capability) }).nvlink
}

// Payload converts the rate that a driver reports for one link to its payload rate. Most drivers report the signaling rate, but
// some the payload rate. The rate of an unknown generation stays as it is.
func (l NVLink) Payload(gbps float64) float64 {
	isPayload := slices.ContainsFunc(families, func(x family) bool { return x.nvlink.GBps == gbps })
	if isPayload || l.Generation == 0 {
		return gbps
	}
	return gbps * l.GBps / l.SignalingGBps
}
