package record

import (
	"maps"
	"slices"
	"testing"
)

// For every assignment of values and sources to three nodes, Config has the value of all, and SettingOn that of each.
func TestMergeDefaults(t *testing.T) {
	const name = "NCCL_IB_TC"
	choices := []NodeSetting{{}, {Value: "3", From: WorkerEnvironment}, {Value: "3", From: "/etc/nccl.conf"}, {Value: "4", From: "/etc/nccl.conf"}}
	for _, engine := range []string{NativeEngine, NCCLEngine} {
		for i := range 4 * 4 * 4 {
			picks, job := []int{i % 4, i / 4 % 4, i / 16}, map[string]string{"NCCL_PROTO": "LL"}
			r := Result{Engine: engine, Hosts: []string{"a", "b", "c"}, Config: job}
			var all NodeSettings
			for k, s := range choices[1:] {
				for node, pick := range picks {
					if pick == k+1 {
						s.Name, s.Nodes = name, append(s.Nodes, node)
					}
				}
				if s.Nodes != nil {
					all = append(all, s)
				}
			}
			r.Defaults = all.Among([]int{0, 1, 2})
			r.MergeDefaults()
			merged := maps.Clone(r.Config)
			r.MergeDefaults() // as when it is read
			want := choices[picks[0]].Value
			if slices.ContainsFunc(picks, func(pick int) bool { return choices[pick].Value != want }) {
				want = DiffersByNode
			}
			if r.Config[name] != want || !maps.Equal(r.Config, merged) || len(job) != 1 || (r.SettingOfAll(name) == want) == (want == DiffersByNode) {
				t.Errorf("%s, %+v: %v, expected %q", engine, r.Defaults, r.Config, want)
			}
			for node, pick := range picks {
				if got := r.SettingOn(node, name); got != choices[pick].Value {
					t.Errorf("%s, %+v: node %d has %q", engine, r.Defaults, node, got)
				}
			}
		}
	}
}

func TestWhatNodesCannotChange(t *testing.T) {
	inFile := func(name string, isUnused bool) NodeSettings {
		return NodeSettings{{Name: name, Value: "file", From: "/etc/nccl.conf", Unused: isUnused}}
	}
	for what, r := range map[string]Result{
		"the job's value":            {Engine: NCCLEngine, Config: map[string]string{"NCCL_NET": "IB"}, Defaults: inFile("NCCL_NET", false)},
		"what the engine left out":   {Engine: NativeEngine, Config: map[string]string{"NCCL_ALGO": ""}, Defaults: inFile("NCCL_ALGO", true)},
		"what the request has taken": {Engine: NativeEngine, Config: map[string]string{"NCCL_ALGO": "Ring"}, Defaults: inFile("NCCL_ALGO", false)},
	} {
		before := r.Config
		if r.MergeDefaults(); !maps.Equal(r.Config, before) {
			t.Errorf("%s: %v", what, r.Config)
		}
	}
}
