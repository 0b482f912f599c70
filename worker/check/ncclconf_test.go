package check

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"strings"
	"testing"
	"testing/fstest"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/judge"
	"busbw/worker/node"
)

func TestNCCLFilesShowNoSecret(t *testing.T) {
	const conf = "NCCL_API_TOKEN=planted-1\nNCCL_URL=https://user:planted-2@example.org\nNCCL_IB_PKEY=3\n"
	s := &snapshot{Node: &node.Node{Root: fstest.MapFS{"etc/nccl.conf": {Data: []byte(conf)}}}}
	if got := fmt.Sprint(s.fileSettings()); strings.Contains(got, "planted") || !strings.Contains(got, "NCCL_IB_PKEY 3") {
		t.Error(got)
	}
}

func TestLinesThatNCCLIgnoresAreNoSettings(t *testing.T) {
	const conf = "NCCL_P2P_DISABLE = 1\n NCCL_ALGO=Tree\nexport NCCL_PROTO=LL\nNCCL_IB_PKEY=3\r\n"
	s := &snapshot{Node: &node.Node{Root: fstest.MapFS{"etc/nccl.conf": {Data: []byte(conf)}}}}
	if got := s.fileSettings(); len(got) != 1 || got[0].Name != "NCCL_IB_PKEY" || got[0].Value != "3" {
		t.Error(got)
	}
}

// The checks judge what a job gets, and a recording repeats that without the user's paths.
func TestChecksReadTheFilesOfTheJob(t *testing.T) {
	const bad, home, named, site = "NCCL_P2P_DISABLE=1", "/u/planted/.nccl.conf", "/u/planted/job.conf", "/etc/nccl.conf"
	const stale, good = "NCCL_TOPO_FILE=/opt/none.xml", "/u/planted/topo.xml"
	type text = map[string]string
	for what, c := range map[string]struct {
		files, env text
		want       string // the subjects of the warnings
	}{
		"the user's file":            {text{home: bad}, nil, home},
		"the file of another user":   {text{"/root/.nccl.conf": bad}, nil, ""},
		"a named file":               {text{named: bad}, text{"NCCL_CONF_FILE": named}, named},
		"it replaces the user's":     {text{home: bad}, text{"NCCL_CONF_FILE": named}, ""},
		"the job overrides it":       {text{site: bad}, text{"NCCL_P2P_DISABLE": "0"}, ""},
		"the job does without it":    {text{home: bad}, text{"NCCL_P2P_DISABLE": ""}, ""},
		"the job repeats it":         {text{site: bad}, text{"NCCL_P2P_DISABLE": "1"}, site},
		"a stale topology":           {text{site: stale}, nil, site},
		"the job has the same":       {text{site: stale}, text{"NCCL_TOPO_FILE": "/opt/none.xml"}, site},
		"the job has a good one":     {text{site: stale}, text{"NCCL_TOPO_FILE": good}, ""},
		"the user has a good one":    {text{site: stale, home: "NCCL_TOPO_FILE=/opt/topo.xml"}, nil, ""},
		"the job unsets it":          {text{site: stale}, text{"NCCL_TOPO_FILE": ""}, ""},
		"the job has a wrong one":    {nil, text{"NCCL_TOPO_FILE": "/u/planted/none.xml"}, environmentSource},
		"blanks in the list of NICs": {nil, text{"NCCL_IB_HCA": "mlx5_0, mlx5"}, "NCCL_IB_HCA"},
	} {
		n := machineFrom(t, "roce.txt")
		n.Home = path.Dir(home)
		topology := "<system><cpu>"
		for _, g := range takeSnapshot(n, Options{}).devicesOfKind(judge.GPU) {
			topology += `<pci busid="` + g.Addr + `"/>`
		}
		files := text{site: "", good: topology + "</cpu></system>", "/opt/topo.xml": topology + "</cpu></system>"}
		maps.Copy(files, c.files)
		for name, data := range files {
			n.Root.(fstest.MapFS)[name[1:]] = &fstest.MapFile{Data: []byte(data)}
		}
		warned := func(found []record.Finding) (subjects string) {
			for _, f := range found {
				if f.ID == findingid.NCCLConf && f.Verdict == record.Warn {
					subjects += f.Subject
				}
			}
			return subjects
		}
		if got := warned(Run(t.Context(), n, Options{Settings: c.env})); got != c.want {
			t.Errorf("%s: warnings of %q, expected %q", what, got, c.want)
		}
		if testing.Short() && c.env != nil {
			continue
		}
		found, tree, gap := recordNode(t.Context(), n, Options{Settings: c.env})
		copied, inputs, err := ReadRoot("", unpackTree(t, tree))
		if err = errors.Join(gap, err); err != nil {
			t.Fatal(err)
		}
		expectNothingPlanted(t, found, tree)
		if got := warned(Run(t.Context(), copied, inputs)); got != warned(found) || (got == "") != (c.want == "") {
			t.Errorf("%s: the recording has warnings of %q, and its replay of %q", what, warned(found), got)
		}
	}
}
