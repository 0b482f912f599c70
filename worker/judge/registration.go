package judge

import (
	"slices"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// AwaitRegistration marks the failures of NVLinks and of the fabric that concern a GPU which is still registering. They keep their
// verdict, but get the state and the remedy of the registration. found may be of several nodes.
func AwaitRegistration(found []record.Finding) {
	registering := map[string][]record.Finding{} // by node
	for _, f := range found {
		if f.ID == findingid.GPUFabric && f.State == record.Registering {
			registering[f.Node] = append(registering[f.Node], f)
		}
	}
	for i := range found {
		f := &found[i]
		isOfLinks := f.ID == findingid.GPUNVLink || f.ID == findingid.GPUNVLinkErrors || f.ID == findingid.GPUFabric
		if !isOfLinks || f.Verdict != record.Fail || f.State == record.Registering {
			continue
		}
		isSameGPU := func(r record.Finding) bool { return f.Device.Name == "" || f.Device.Name == r.Device.Name }
		if at := slices.IndexFunc(registering[f.Node], isSameGPU); at >= 0 {
			f.State, f.Remedy = record.Registering, registering[f.Node][at].Remedy
			f.Got += "; still registering with the fabric"
		}
	}
}
