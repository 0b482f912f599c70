package launch

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/settings"
	"busbw/reports/record"
)

// The job comes first, then the worker's environment, then the node's files.
func TestWorkerDefaults(t *testing.T) {
	conf := filepath.Join(t.TempDir(), "site.conf")
	if err := os.WriteFile(conf, []byte("NCCL_IB_TC=7\nNCCL_IB_TIMEOUT=22\nNCCL_NET_GDR_LEVEL=PIX\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	own := map[string]string{"NCCL_CONF_FILE": conf, "NCCL_IB_TC": "106", "NCCL_IB_SL": "3", "NCCL_NET_GDR_LEVEL": "SYS", "NCCL_ALGO": "Tree",
		"NCCL_PROTO": "LL", "NCCL_P2P_LEVEL": "near", "FI_PROVIDER": "efa", "UCX_AUTH_TOKEN": "hush"}
	apply := func(nccl map[string]string) (p Spec, listed string) {
		values, _, _ := settings.Parse(nil)
		p = Spec{Settings: values, NCCL: nccl, Given: []string{"NCCL_IB_SL"}}
		if err := p.ApplyDefaults(own, ""); err != nil {
			t.Fatal(err)
		}
		for _, f := range p.Files {
			listed += fmt.Sprintf("%s:%t ", strings.TrimPrefix(f.Name, "NCCL_"), !f.Unused)
		}
		return p, listed
	}
	p, listed := apply(nil)
	for name, want := range map[string]string{"NCCL_IB_TC": "106", "NCCL_IB_SL": "0", "NCCL_IB_TIMEOUT": "22", "NCCL_NET_GDR_LEVEL": "SYS",
		"NCCL_ALGO": "", "NCCL_P2P_LEVEL": ""} {
		if p.Settings[name] != want {
			t.Errorf("native: %s=%q, want %q", name, p.Settings[name], want)
		}
	}
	if want := "ALGO:false CONF_FILE:true IB_TC:true NET_GDR_LEVEL:true P2P_LEVEL:false PROTO:false IB_TIMEOUT:true "; listed != want {
		t.Errorf("native: lists %s, want %s", listed, want)
	}

	job := map[string]string{"NCCL_IB_SL": "0", "NCCL_PROTO": "", "FI_PROVIDER": "tcp"}
	want := maps.Clone(own)
	maps.Copy(want, job)
	want["NCCL_IB_TIMEOUT"] = "22"
	p, listed = apply(job)
	if !maps.Equal(p.NCCL, want) || strings.Contains(listed, "PROTO") || strings.Contains(fmt.Sprint(p.Files), "hush") {
		t.Errorf("NCCL gets %v, want %v; listed: %v", p.NCCL, want, p.Files)
	}
}

// For every combination of sources, NCCL gets the value of the first, and the list names it unless it is the job's.
func TestPrecedenceOnNCCL(t *testing.T) {
	const absent = "absent"
	for _, name := range []string{"NCCL_ALGO", "NCCL_P2P_DISABLE", "NCCL_MAX_NCHANNELS", "NCCL_NVLS_ENABLE", "FI_PROVIDER"} {
		for i := range 3 * 3 * 2 {
			job, worker, file := []string{absent, "", "1"}[i%3], []string{absent, "", "2"}[i/3%3], []string{absent, "3"}[i/9]
			p, own, home := Spec{Settings: map[string]string{}, NCCL: map[string]string{}}, map[string]string{}, t.TempDir()
			var want, wantFrom string
			if file != absent {
				want, wantFrom = file, filepath.Join(home, ".nccl.conf")
				if err := os.WriteFile(wantFrom, []byte(name+"="+file+"\n"+name+"=later\nTOKEN=hush\n"), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			if worker != absent {
				own[name], want, wantFrom = worker, worker, record.WorkerEnvironment
			}
			if worker == "" {
				wantFrom = ""
			}
			if job != absent {
				p.NCCL[name], want, wantFrom = job, job, ""
			}
			if err := p.ApplyDefaults(own, home); err != nil {
				t.Fatal(err)
			}
			from := ""
			for _, f := range p.Files {
				from += f.File
			}
			if p.NCCL[name] != want || from != wantFrom || len(p.NCCL) > 1 {
				t.Errorf("%s: job %q, worker %q, file %q: NCCL gets %v, listed: %v", name, job, worker, file, p.NCCL, p.Files)
			}
		}
	}
}

// A file is no shell script: NCCL takes the name and the value of a line as they are (src/misc/param.cc).
func TestConfLinesAreReadAsNCCLReadsThem(t *testing.T) {
	const name = "NCCL_P2P_DISABLE"
	for text, want := range map[string]string{
		name + "=1":                      "1",
		name + "=1\r\n":                  "1",
		name + "= 1 \n":                  " 1 ",
		name + "=\"1\"\n":                `"1"`,
		name + "=1 # slow\n":             "1 # slow",
		name + " = 0\n" + name + "=1\n":  "1",
		name + " = 1\n":                  "",
		name + "\t=1\n":                  "",
		" " + name + "=1\n":              "",
		"export " + name + "=1\n":        "",
		"\ufeff" + name + "=1\n":         "",
		"#" + name + "=1\n = 1\n=1\n1\n": "",
	} {
		path := filepath.Join(t.TempDir(), "nccl.conf")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		var listed []settings.FileSetting
		if want != "" {
			listed = []settings.FileSetting{{Name: name, Value: want, File: path, Unused: true}}
		}
		p := Spec{NCCL: map[string]string{"NCCL_CONF_FILE": path}}
		if err := p.ApplyDefaults(nil, ""); err != nil || p.NCCL[name] != want || !slices.Equal(p.Files, listed) {
			t.Errorf("%q: NCCL gets %q, and %v is listed (%v); want %q", text, p.NCCL, p.Files, err, want)
		}
	}
}

// The native engine ignores blanks around a value, in a file as in the environment.
func TestNativeEngineTakesAValueWithBlanks(t *testing.T) {
	path := filepath.Join(t.TempDir(), "nccl.conf")
	if err := os.WriteFile(path, []byte("NCCL_IB_TC= 106 \nNCCL_ALGO=Ring \n"), 0o600); err != nil {
		t.Fatal(err)
	}
	p := Spec{Settings: map[string]string{"NCCL_CONF_FILE": path, "NCCL_ALGO": "Ring"}}
	if err := p.ApplyDefaults(nil, ""); err != nil || p.Settings["NCCL_IB_TC"] != "106" || len(p.Files) != 2 || p.Files[1].Unused {
		t.Errorf("%q, %+v, %v", p.Settings, p.Files, err)
	}
}
