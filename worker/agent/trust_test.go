package agent

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/launch"
	"busbw/worker/nccl/tuner"
)

// trustedTree returns a directory that holds "lib", which is trusted, and "lib2" and "other", which are not.
func trustedTree(t *testing.T) (string, TrustedDirs) {
	root, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	long := "lib/" + strings.Repeat("x", 250)
	for _, name := range []string{"lib/libnccl-net-ofi.so", "lib/libnccl-tuner-busbw.so", "lib/2.30/libnccl.so.2.30", "lib/tuner.conf",
		"lib/old.log", "lib/$ORIGIN", long, "lib2/a.so", "other/a.so", "other/libnccl.so.2"} {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, nil, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for link, to := range map[string]string{"lib/out.so": "../other/a.so", "lib/out": "../other", "lib/link.1.log": "../other/a.so",
		"lib/2.30/libnccl.so.2": "libnccl.so.2.30", "lib/libnccl.so.2": "../other/libnccl.so.2", "lib/log.conf": "old.log", "alias": "lib"} {
		if err := os.Symlink(to, filepath.Join(root, link)); err != nil {
			t.Fatal(err)
		}
	}
	dirs, err := ParseTrustedDirs(root + "/missing, " + root + "/alias/")
	if err != nil {
		t.Fatal(err)
	}
	return root, dirs
}

func TestTrustedValues(t *testing.T) {
	root, dirs := trustedTree(t)
	own := map[string]string{"NCCL_NET_PLUGIN": "/opt/site.so"}
	for setting, want := range map[string]string{ // "=" if the value stays
		"NCCL_ALGO=allreduce:Ring;broadcast:Tree": "=",
		"NCCL_IB_HCA==mlx5_0:1,mlx5_1":            "=",
		"NCCL_IB_ADDR_RANGE=10.0.0.0/8":           "=",
		"NCCL_SOCKET_IFNAME=eth0.100":             "=",
		"NCCL_NET_PLUGIN_REF_COUNT=1":             "=",
		"UCX_TCP_MAX_BW=2200MB/s":                 "=",
		"UCX_IB_PATH_MTU=4096":                    "=",
		"UCX_IB_NUM_PATHS=2":                      "=",
		"FI_PROVIDER=efa":                         "=",
		"NCCL_NET_PLUGIN=/opt/site.so":            "=",
		"NCCL_NET_PLUGIN=none":                    "=",
		"NCCL_CONF_FILE=/dev/null":                "=",
		"NCCL_TOPO_FILE=":                         "=",
		"NCCL_DEBUG_FILE=@/lib/nccl.%h.%p.log":    "=",
		"NCCL_TUNER_CONFIG_FILE=@/lib/tuner.conf": "=",
		"NCCL_HOME=/usr/local/nccl":               "=", // no runner gets it
		"NCCL_TUNER_PLUGIN=busbw":                 "@/lib/libnccl-tuner-busbw.so",
		"NCCL_NET_PLUGIN=ofi,libnccl-net-ofi.so":  "@/lib/libnccl-net-ofi.so,@/lib/libnccl-net-ofi.so",
		"library=@/alias/2.30":                    "@/lib/2.30/libnccl.so.2.30",
		"LD_LIBRARY_PATH=@/alias:@/lib/2.30":      "@/lib:@/lib/2.30",
	} {
		name, value, _ := strings.Cut(strings.ReplaceAll(setting, "@", root), "=")
		if want == "=" {
			want = value
		}
		job := map[string]string{name: value}
		if err := dirs.restrict(job, own); err != nil || job[name] != strings.ReplaceAll(want, "@", root) {
			t.Errorf("%s: %q, %v; want %q", setting, job[name], err, want)
		}
	}
}

func TestUntrustedValues(t *testing.T) {
	root, dirs := trustedTree(t)
	for _, setting := range []string{
		"NCCL_DEBUG_FILE=@/other/x.log", "NCCL_DEBUG_FILE=x.log", "NCCL_DEBUG_FILE=@/lib/tuner.conf", "NCCL_DEBUG_FILE=@/lib/%h/x.log",
		"NCCL_DEBUG_FILE=@/lib/link.1.log", "NCCL_DEBUG_FILE=@/lib/link.%p.log", "NCCL_DEBUG_FILE=@/lib/out/x.log",
		"NCCL_DEBUG_FILE=@/lib/x%.log", "NCCL_TOPO_DUMP_FILE=@/other/t.xml", "NCCL_GRAPH_DUMP_FILE=g", "UCX_LOG_FILE=ucx",
		"NCCL_NET_PLUGIN=@/other/a.so", "NCCL_NET_PLUGIN=@/lib2/a.so", "NCCL_NET_PLUGIN=@/lib/../other/a.so", "NCCL_NET_PLUGIN=@/lib/out.so",
		"NCCL_NET_PLUGIN=ofi,@/other/a.so", "NCCL_NET_PLUGIN=ofi,", "NCCL_NET_PLUGIN=libc.so.6", "NCCL_NET_PLUGIN=out.so",
		"NCCL_NET_PLUGIN=./a.so", "NCCL_NET_PLUGIN=@/lib/$ORIGIN", "NCCL_NET_PLUGIN=@/lib/" + strings.Repeat("x", 250),
		"NCCL_TUNER_PLUGIN=/opt/site.so", "NCCL_PROFILER_PLUGIN=example", "NCCL_ENV_PLUGIN=x", "NCCL_GIN_PLUGIN=x", "NCCL_RMA_PLUGIN=x",
		"NCCL_IBVERBS_LIB=libibverbs.so", "NCCL_CONF_FILE=@/other/a.so", "NCCL_CONF_FILE=@/lib/old.log", "NCCL_CONF_FILE=@/lib/log.conf",
		"NCCL_TOPO_FILE=@/lib", "NCCL_GRAPH_FILE=@/lib/none.xml", "NCCL_INSPECTOR_DUMP_DIR=@/lib", "NCCL_PROFILE_DUMP_FILE=p",
		"library=@/other", "library=@/lib", "LD_LIBRARY_PATH=@/lib:", "LD_LIBRARY_PATH=@/lib:@/other", "FI_PROVIDER_PATH=+@/lib",
		"FI_LOG_LOCATION=x", "FI_OFI_HOOK_MONITOR_BASEPATH=x", "UCX_MODULE_DIR=@/other", "UCX_GDB_COMMAND=gdb", "UCX_STATS_DEST=file:x",
		"UCX_IB_NUM_PATHS=x.so",
		"UCX_ERROR_MAIL_TO=root", "NCCL_NEW_FILE=1", "NCCL_NEW=@/lib/tuner.conf", "OFI_NCCL_NEW=a.so", "SHARP_NEW=file:x", "NCCL_ALGO=a\nb",
	} {
		name, value, _ := strings.Cut(strings.ReplaceAll(setting, "@", root), "=")
		err := dirs.restrict(map[string]string{name: value}, map[string]string{"NCCL_NET_PLUGIN": "/opt/site.so"})
		if err == nil || !strings.HasPrefix(err.Error(), name+"=") || !strings.Contains(err.Error(), "--trusted-dirs "+root) {
			t.Errorf("%q: %v", setting, err)
		}
		job := map[string]string{name: value}
		if err := (TrustedDirs{}).restrict(job, nil); err != nil || job[name] != value {
			t.Errorf("%q without the setting: %q, %v", setting, job[name], err)
		}
	}
}

func TestARefusalShowsNoSecret(t *testing.T) {
	_, dirs := trustedTree(t)
	for name, value := range map[string]string{"FI_PROXY": "http://me:planted@proxy", "NCCL_AUTH_TOKEN": "planted/base64="} {
		err := dirs.restrict(map[string]string{name: value}, nil)
		if err == nil || !strings.Contains(err.Error(), name) || strings.Contains(err.Error(), "planted") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestParseTrustedDirs(t *testing.T) {
	for list, valid := range map[string]bool{"none": true, "/a,/b": true, "a": false, "/a,": false, "/a:/b": false} {
		dirs, err := ParseTrustedDirs(list)
		if (err == nil) != valid || valid && (dirs.String() != list || !dirs.enabled) {
			t.Errorf("%q: %+v, %v", list, dirs, err)
		}
	}
	dirs, _ := ParseTrustedDirs("none")
	if f, err := os.Create(filepath.Join(dirs.workDir(), "word")); err == nil {
		t.Errorf("a runner can create %s", f.Name())
	}
}

func TestDefaultTrustedDirs(t *testing.T) {
	for plugin, want := range map[string]string{"": ServiceDirs, tuner.Packaged: ServiceDirs, "/opt/b/" + tuner.Library: ServiceDirs + ",/opt/b"} {
		if got := defaultTrustedDirs(plugin, plugin != "").String(); got != want {
			t.Errorf("with the plugin %q: %s, want %s", plugin, got, want)
		}
	}
	dirs, err := ParseTrustedDirs("")
	if err != nil || dirs.restrict(map[string]string{"NCCL_DEBUG_FILE": t.TempDir() + "/a.log"}, nil) == nil {
		t.Errorf("by default, a job may write anywhere; %v", err)
	}
}

func TestRunnerEnvironment(t *testing.T) {
	t.Setenv("LD_LIBRARY_PATH", "/own")
	job := map[string]string{"FI_PROVIDER": "efa", "NCCL_ALGO": "", "LD_LIBRARY_PATH": "/job", "library": "/a", "LD_PRELOAD": "/b",
		"PATH": "/c", "NCCL_A=B": "1", "UCX_AUTH_TOKEN": "hush"}
	spec := launch.Spec{NCCL: maps.Clone(job), Settings: map[string]string{"NCCL_IB_TC": "0", "NCCL_IB_SL": "3"}}
	got := slices.DeleteFunc(runnerEnvironment(spec), func(kv string) bool { return slices.Contains(os.Environ(), kv) })
	if want := []string{"FI_PROVIDER=efa", "LD_LIBRARY_PATH=/job:/own", "UCX_AUTH_TOKEN=hush"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
	const logged = "FI_PROVIDER=efa LD_LIBRARY_PATH=/job NCCL_ALGO='' NCCL_IB_SL=3 UCX_AUTH_TOKEN=(redacted) library=/a"
	if got := describeVariables(spec); got != logged {
		t.Errorf("logged %q, want %q", got, logged)
	}
}

// Whatever a job sends, a plugin that passes is a file in a trusted directory.
func FuzzTrustedPlugin(f *testing.F) {
	f.Add("a.so,../b")
	dirs, _ := ParseTrustedDirs(f.TempDir())
	f.Fuzz(func(t *testing.T, value string) {
		if got, err := dirs.resolve("NCCL_NET_PLUGIN", value); err == nil && !strings.EqualFold(got, "none") {
			t.Errorf("%q passes as %q, although the directory is empty", value, got)
		}
	})
}
