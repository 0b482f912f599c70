package ncclenv

import (
	"strings"
	"testing"
	"testing/fstest"
)

// For every combination of sources, a variable has the value of the first, even if that is empty.
func TestEffectiveOrder(t *testing.T) {
	const name, absent = "NCCL_ALGO", "absent"
	for i := range 3 * 3 * 3 * 3 * 2 {
		pick := func(divisor int, value string) string { return []string{absent, "", value}[i/divisor%3] }
		sources := []Setting{{name, pick(1, "env"), ""}, {name, pick(3, "named"), "/opt/job.conf"},
			{name, pick(9, "home"), "/home/a/.nccl.conf"}, {name, pick(27, "site"), SystemConfFile}}
		root, env, unread := fstest.MapFS{}, map[string]string{}, 1
		if i/81 == 1 {
			env[ConfFileName], unread = sources[1].File, 2
		}
		var want Setting
		for k, s := range sources {
			switch {
			case s.Value == absent:
				continue
			case s.File == "":
				env[name] = s.Value
			default:
				root[s.File[1:]] = &fstest.MapFile{Data: []byte(name + "=" + s.Value + "\n" + name + "=later\nNCCL_CONF_FILE=/other\n")}
			}
			if want.Name == "" && k != unread {
				want = s
			}
		}
		all := Effective(root, env, "/home/a")
		if got := all.Get(name); got != want || all.Get(ConfFileName).Value != env[ConfFileName] {
			t.Errorf("%v with %v: %v, expected %v", sources, env, all, want)
		}
	}
}

// Each assignment is the first line of the file that sets its name, cut as NCCL cuts it.
func FuzzConfFile(f *testing.F) {
	f.Add("NCCL_ALGO=Ring\r\nNCCL_ALGO=Tree\n NCCL_PROTO=LL\n#NCCL_DEBUG=INFO\nexport NCCL_NET=IB\n=1\nNCCL_IB_HCA==mlx5_0\nHOME=")
	f.Add("NCCL_IB_HCA=" + strings.Repeat("a", maxConfValue+1))
	f.Fuzz(func(t *testing.T, text string) {
		text = text[:min(len(text), maxConfBytes)]
		for _, s := range ReadConfFiles(fstest.MapFS{"nccl.conf": {Data: []byte(text)}}, []string{"/nccl.conf", "/nccl.conf"}) {
			_, rest, isAssigned := strings.Cut("\n"+text, "\n"+s.Name+"=")
			want, _, _ := strings.Cut(rest, "\n")
			want = strings.TrimSuffix(want, "\r")
			if !isAssigned || s.Name == "" || strings.ContainsAny(s.Name, "# \t") || s.Value != want[:min(len(want), maxConfValue)] {
				t.Errorf("%q is %q, expected %q", s.Name, s.Value, want)
			}
		}
	})
}

func TestBlanksInTheListOfDevices(t *testing.T) {
	for value, want := range map[string]string{
		"mlx5_0,mlx5_1": "", "=mlx5_0, mlx5_1:1, mlx5_2": "mlx5_1 mlx5_2", "^mlx5_0,mlx5_1 ": "mlx5_1", "mlx5_0, ": "",
	} {
		l, err := ParseHCAList(value)
		if got := strings.Join(l.WithBlanks, " "); err != nil || got != want || (IB{Timeout: 1, HCA: l}.Warnings() == nil) != (want == "") {
			t.Errorf("%q: blanks around %q, expected %q (%v)", value, got, want, err)
		}
	}
}

func TestOnlyANumberDisablesRDMA(t *testing.T) {
	for value, want := range map[string]bool{"": false, "0": false, "0 ": false, "1": true, "0x1": true, "1 # slow": true, "true": false,
		"(differs between nodes)": false} {
		if DisablesRDMA(value) != want {
			t.Errorf("%q: expected %t", value, want)
		}
	}
}
