package bench

import (
	"fmt"
	"slices"
	"testing"

	"busbw/coordinator/launch"
	"busbw/coordinator/settings"
	"busbw/reports/record"
)

// The header stays short on 2048 nodes, and names the nodes that differ.
func TestDefaultsOfManyNodes(t *testing.T) {
	job := map[string]string{"NCCL_PROTO": "LL"}
	s := Bench{req: &Request{Engines: []string{record.NCCLEngine}, NCCL: job}}
	replies := make([]launch.OpenReply, 2048)
	for i := range replies {
		s.Nodes = append(s.Nodes, launch.Node{Host: fmt.Sprintf("gpu%04d", i)})
		own := map[string]string{"FI_PROVIDER": "efa", "NCCL_NET_PLUGIN": "ofi", "NCCL_IB_TC": "106", "NCCL_HOSTID": fmt.Sprint(i)}
		switch i {
		case 7:
			own["NCCL_IB_TC"] = "0"
		case 900:
			delete(own, "NCCL_IB_TC")
		}
		for name, value := range own {
			replies[i].Files = append(replies[i].Files, settings.FileSetting{Name: name, Value: value, File: record.WorkerEnvironment, Unused: true})
		}
	}
	const by = " by the worker's environment"
	want := []string{
		"set on all nodes: FI_PROVIDER=efa NCCL_NET_PLUGIN=ofi" + by,
		"nodes differ: NCCL_HOSTID=0 on gpu0000" + by + "; NCCL_HOSTID=1 on gpu0001" + by + "; NCCL_HOSTID=2 on gpu0002" + by +
			"; NCCL_HOSTID=3 on gpu0003" + by + "; other values on gpu[0004-2047]",
		"nodes differ: NCCL_IB_TC=106 on gpu[0000-0006,0008-0899,0901-2047]" + by + "; NCCL_IB_TC=0 on gpu0007" + by + "; not set on gpu0900",
	}
	if got := s.collectDefaults(replies); !slices.Equal(got, want) {
		t.Errorf("header:\n%q\nwant\n%q", got, want)
	}
	res := record.Result{Engine: record.NCCLEngine, Config: job, Hosts: launch.Hosts(s.Nodes)}
	s.defaults.addTo(&res)
	if res.Config["FI_PROVIDER"] != "efa" || res.Config["NCCL_IB_TC"] != record.DiffersByNode || len(job) != 1 {
		t.Errorf("config %v of the job %v", res.Config, job)
	}
	if len(res.Defaults) != 2+2+record.MaxNodeValues+1 {
		t.Errorf("each result has %d entries", len(res.Defaults))
	}
}

func TestWarnsOfBlanksInTheListOfDevices(t *testing.T) {
	const name, blanks = "NCCL_IB_HCA", "mlx5_0, mlx5_1"
	inFile := []launch.OpenReply{{Files: []settings.FileSetting{{Name: name, Value: blanks, File: "/etc/nccl.conf"}}}}
	for value, want := range map[string]int{"(none)": 1, blanks: 1, "mlx5_0,mlx5_1": 0} {
		b := Bench{Nodes: make([]launch.Node, 1), req: &Request{Engines: []string{record.NCCLEngine}, NCCL: map[string]string{}}}
		if value != "(none)" {
			b.req.NCCL[name] = value
		}
		b.collectDefaults(inFile)
		printed := b.noteBlanksInHCAList()
		if again := b.noteBlanksInHCAList(); len(b.notes) != want || !slices.Equal(printed, b.notes) || again != nil {
			t.Errorf("with %s for the job: notes %q, lines %q and %q", value, b.notes, printed, again)
		}
	}
}
