package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/cluster"
	"busbw/coordinator/document"
	"busbw/reports/base/textio"
)

// configPath is the default configuration file.
const configPath = "/etc/busbw/worker.yaml"

// maxConfig limits the size of a configuration file in bytes. A join list of a thousand names takes 20 KiB.
const maxConfig = 64 << 10

// config holds the flags that all commands on a machine share. Each key is the name of a flag, and has a BUSBW_*
// variable.
type config struct {
	SecretFile  string   `yaml:"secret-file"`
	Join        nameList `yaml:"join"`
	Iface       string   `yaml:"iface"`
	Advertise   string   `yaml:"advertise"`
	DataPorts   string   `yaml:"data-ports"`
	Bind        string   `yaml:"bind"` // only for busbw worker; other commands need another port
	Ranks       int      `yaml:"ranks"`
	TrustedDirs nameList `yaml:"trusted-dirs"` // only for busbw worker
}

// A nameList is a YAML list, or one comma-separated string.
type nameList string

// UnmarshalYAML implements yaml.InterfaceUnmarshaler.
func (n *nameList) UnmarshalYAML(decode func(any) error) error {
	var one string
	var all []string
	if decode(&all) != nil {
		if err := decode(&one); err != nil {
			return errors.New("expected a list of HOST or HOST:PORT for join, and of directories for trusted-dirs")
		}
		all = []string{one}
	}
	*n = nameList(strings.Join(all, ","))
	return nil
}

// readConfig reads a configuration file. Relative paths in it are relative to its directory. A worker obeys it on behalf
// of others, so it checks who can write the file.
func readConfig(path string, ofWorker bool) (c config, err error) {
	f, err := os.Open(path)
	if err != nil {
		return c, fmt.Errorf("settings: %w", err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err == nil && ofWorker {
		err = cluster.CheckWriters(path, info)
	}
	if err != nil {
		return c, fmt.Errorf("settings: %w", err)
	}
	text, err := textio.ReadAll(f, maxConfig)
	if err != nil {
		return c, fmt.Errorf("settings: %w", err)
	}
	if err := document.Decode(text, &c); err != nil && !errors.Is(err, document.ErrEmpty) {
		return c, fmt.Errorf("settings: %s: %w", path, err)
	}
	var keys map[string]any
	if document.Decode(text, &keys) == nil {
		if _, set := keys["trusted-dirs"]; set && c.TrustedDirs == "" {
			c.TrustedDirs = "none" // an empty list must not mean the default
		}
	}
	if c.SecretFile != "" && !filepath.IsAbs(c.SecretFile) {
		c.SecretFile = filepath.Join(filepath.Dir(path), c.SecretFile)
	}
	if c.Ranks < 0 {
		return c, fmt.Errorf("settings: %s: ranks is %d: expected 1 or more", path, c.Ranks)
	}
	return c, nil
}

// values returns the configuration by flag name.
func (c config) values() map[string]string {
	v := map[string]string{"secret-file": c.SecretFile, "join": string(c.Join), "iface": c.Iface,
		"advertise": c.Advertise, "data-ports": c.DataPorts, "bind": c.Bind, "trusted-dirs": string(c.TrustedDirs)}
	if c.Ranks > 0 {
		v["ranks"] = fmt.Sprint(c.Ranks)
	}
	return v
}

// envName returns the environment variable for a flag.
func envName(flag string) string {
	return "BUSBW_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// applyEnvAndConfig fills in unset flags from the environment, and then from the configuration file. A flag that selects
// another target, such as --local, overrides their join.
func (c *clusterFlags) applyEnvAndConfig(fl *pflag.FlagSet) error {
	c.noConfig = fl.Changed("config") && c.config == ""
	if c.from != nil || c.noConfig { // already done, or --config= was given
		return nil
	}
	c.from = map[string]string{}
	fromFile := fl.Changed("from") && fl.Name() != "map" // busbw map uses both --from and a cluster
	namesOtherTarget := fromFile || slices.ContainsFunc([]string{"local", "ssh", "root"}, fl.Changed)
	other := namesOtherTarget && !fl.Changed("join")
	path, file := cmp.Or(c.config, os.Getenv("BUSBW_CONFIG")), map[string]string{}
	if !other {
		read, err := readConfig(cmp.Or(path, configPath), c.command == "worker")
		if err != nil && (path != "" || !errors.Is(err, fs.ErrNotExist)) {
			return usageError{err}
		}
		file = read.values()
	}
	if os.Getenv(ncclenv.SocketIfnameName) != "" {
		delete(file, "iface") // the environment wins
	}
	setters := c.settings(fl)
	for _, name := range slices.Sorted(maps.Keys(setters)) {
		if fl.Changed(name) || name == "join" && other {
			continue
		}
		value, from := os.Getenv(envName(name)), envName(name)
		if value == "" {
			value, from = file[name], name+" in "+cmp.Or(path, configPath)
		}
		if value == "" {
			continue
		}
		if err := setters[name](value); err != nil {
			return usageError{fmt.Errorf("%s is %q: %w", from, value, err)}
		}
		c.from[name] = from
	}
	return nil
}

// settings returns a setter for each flag that the environment and the configuration file may supply. These do not
// mark the flag as changed.
func (c *clusterFlags) settings(fl *pflag.FlagSet) map[string]func(string) error {
	text := func(to *string) func(string) error {
		return func(s string) error { *to = s; return nil }
	}
	all := map[string]func(string) error{
		"secret-file": text(&c.secretFile), "iface": text(&c.iface), "advertise": text(&c.advertise), "data-ports": text(&c.dataPorts),
		"join": func(s string) error { c.join = strings.Split(s, ","); return nil },
	}
	if c.command == "worker" { // other commands need another port
		all["bind"], all["ranks"] = text(&c.bind), fl.Lookup("ranks").Value.Set
		all["trusted-dirs"] = fl.Lookup("trusted-dirs").Value.Set
	}
	return all
}

// sourceOf returns the flag, variable or file that supplied a setting, for messages.
func (c *clusterFlags) sourceOf(name string) string { return cmp.Or(c.from[name], "--"+name) }

// dataIface returns the interfaces that the command chooses for all nodes. Those of a configuration file are for its machine alone.
func (c *clusterFlags) dataIface() string {
	names := c.iface
	if from := c.from["iface"]; from != "" && from != envName("iface") {
		names = ""
	}
	return cmp.Or(os.Getenv(ncclenv.SocketIfnameName), names)
}
