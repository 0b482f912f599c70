package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/worker/agent"
)

// resolveConfig returns the settings that result from a command line, the environment and a configuration file.
func resolveConfig(t *testing.T, args string) (string, error) {
	t.Helper()
	cmd, rest, err := rootCommand().Find(strings.Fields(args))
	if err == nil {
		err = cmd.ParseFlags(rest)
	}
	if err != nil {
		t.Fatal(err)
	}
	fl := cmd.Flags()
	c := clusterFlags{command: cmd.Name()}
	c.join, _ = fl.GetStringSlice("join")
	for name, to := range map[string]*string{"config": &c.config, "secret-file": &c.secretFile, "iface": &c.iface, "bind": &c.bind} {
		*to = fl.Lookup(name).Value.String()
	}
	if err := c.applyEnvAndConfig(fl); err != nil {
		return "", err
	}
	return strings.Join([]string{strings.Join(c.join, ","), filepath.Base(c.secretFile), c.iface, c.bind}, " "), nil
}

// Flags override variables, which override the configuration file.
func TestConfig(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "worker.yaml")
	clitest.WriteFile(t, path, "secret-file: key\njoin: [a, b]\niface: ib0\nbind: 10.0.0.1:7000\n")
	for _, c := range []struct{ env, args, want string }{
		{"", "run --config " + path, "a,b key ib0 "},
		{"", "worker --config " + path, "a,b key ib0 10.0.0.1:7000"},
		{"BUSBW_CONFIG=" + path, "run", "a,b key ib0 "},
		{"BUSBW_CONFIG=" + path, "run --local 2x1", " . ib0 "},
		{"BUSBW_CONFIG=" + path, "run --config=", " .  "},
		{"BUSBW_CONFIG=" + path + " BUSBW_JOIN=c BUSBW_IFACE=eth1", "run --secret-file other", "c other eth1 "},
		{"BUSBW_CONFIG=" + path + " BUSBW_JOIN=c", "run --join d", "d key ib0 "},
		{"BUSBW_CONFIG=" + path + " NCCL_SOCKET_IFNAME=eth2", "run", "a,b key  "},
	} {
		t.Run(c.args, func(t *testing.T) {
			for _, v := range strings.Fields(c.env) {
				name, value, _ := strings.Cut(v, "=")
				t.Setenv(name, value)
			}
			want := c.want
			if strings.Contains(c.args, "--local") {
				want = " .  " // it ignores the file
			}
			if got, err := resolveConfig(t, c.args); err != nil || got != want {
				t.Errorf("%s busbw %s: %q, %v; want %q", c.env, c.args, got, err, want)
			}
		})
	}
}

// A file pasted from a web page has no-break spaces. A list of trusted directories that is empty trusts none.
func TestConfigValues(t *testing.T) {
	path := filepath.Join(t.TempDir(), "worker.yaml")
	for _, c := range []struct{ text, key, want string }{
		{"secret-file:\u00a0/key\njoin:\u00a0[a,\u00a0b]", "secret-file", "/key"},
		{"trusted-dirs: [/a, /b]", "trusted-dirs", "/a,/b"},
		{"trusted-dirs: []", "trusted-dirs", "none"},
		{"trusted-dirs:\n# - /a", "trusted-dirs", "none"},
		{"join: a", "trusted-dirs", ""},
	} {
		clitest.WriteFile(t, path, c.text)
		if got, err := readConfig(path, true); err != nil || got.values()[c.key] != c.want {
			t.Errorf("%q: %v, %v; want %s %q", c.text, got.values(), err, c.key, c.want)
		}
	}
	refused(t, "expected absolute directories", "worker", "--config=", "--secret-file", "key", "--trusted-dirs", "lib")
}

func TestConfigRefused(t *testing.T) {
	path := filepath.Join(t.TempDir(), "worker.yaml")
	for text, want := range map[string]string{
		"secret_file: key\n":            `did you mean "secret-file"?`,
		"join: {a: b}\n":                "expected a list of HOST",
		"ranks: -1\njoin: a\n":          "expected 1 or more",
		"# nothing\n":                   "has no join",
		"join: a\nadvertise: nowhere\n": "advertise in " + path,
		strings.Repeat("#", 70<<10):     "more than 64 KiB",
	} {
		clitest.WriteFile(t, path, text)
		refused(t, want, "run", "--secret-file", "key", "--config", path)
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	refused(t, "no such file", "members", "--config", path)
}

// A worker refuses settings that anyone can write. A command runs as its user, who chose them.
func TestWorkerRefusesAnOpenConfig(t *testing.T) {
	path := filepath.Join(t.TempDir(), "worker.yaml")
	clitest.WriteFile(t, path, "join: a\n")
	for mode, isRefused := range map[os.FileMode]bool{0o644: false, 0o664: false, 0o646: true} {
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
		_, ofWorker := resolveConfig(t, "worker --config "+path)
		_, ofCommand := resolveConfig(t, "run --config "+path)
		if (ofWorker != nil) != isRefused || ofCommand != nil {
			t.Errorf("mode %o: worker: %v; command: %v", mode, ofWorker, ofCommand)
		}
	}
}

func TestDeploymentsTrustTheDefaultDirs(t *testing.T) {
	const manifests = "../../docs/deploy/kubernetes/"
	for _, path := range []string{"packaging/busbw-worker.service", manifests + "workers.yaml", manifests + "helm/templates/_values.tpl"} {
		if text, err := os.ReadFile(path); err != nil || !strings.Contains(string(text), agent.ServiceDirs) {
			t.Errorf("%s does not trust %s; %v", path, agent.ServiceDirs, err)
		}
	}
}
