package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/coordinator/launcher"
	"busbw/coordinator/measure"
)

// clusterFlags select the cluster to join, and how to reach it.
type clusterFlags struct {
	join              []string
	ssh               sshFlags
	secretFile        string
	advertise         string
	iface             string
	bind              string
	dataPorts         string // FROM-TO
	config            string // configuration file
	host              string // name of the single node that --local starts; empty: this machine's
	nodelist, exclude hostlist
	busy              time.Duration
	noConfig          bool              // --config "": read no configuration file
	task              launcher.Task     // under a launcher, if its job has several nodes
	taskFlags         string            // with task: the flags that repeat this setup in another job
	taskSecret        cluster.Secret    // with task: that of its job
	onlyTask          bool              // under a launcher: the job has one node, for which busbw has set --local
	joinWait          time.Duration     // how long to wait for a seed; 0: the default
	awaitName         bool              // a seed's name may not resolve yet
	command           string            // name of the command
	from              map[string]string // source of each value that no flag set; nil: not loaded yet
}

func (c *clusterFlags) add(cmd *cobra.Command) {
	c.command = cmd.Name()
	fl := cmd.Flags()
	fl.StringSliceVar(&c.join, "join", nil, "address of any cluster member: HOST or HOST:PORT (default $BUSBW_JOIN)")
	fl.StringVar(&c.secretFile, "secret-file", "",
		"file with the cluster's shared secret, mode 600 (default $BUSBW_SECRET_FILE; make one: openssl rand -hex 32)")
	fl.StringVar(&c.advertise, "advertise", "", "IP address at which other members reach this machine (default: automatic)")
	fl.StringVar(&c.iface, "iface", "", "network interfaces for the data: prefixes, =exact, ^exclude (default $NCCL_SOCKET_IFNAME)")
	fl.StringVar(&c.dataPorts, "data-ports", "",
		"FROM-TO: for firewalls, the range for all listeners without a fixed port, except NCCL's (default: any free ports)")
	fl.StringVar(&c.config, "config", "", "configuration file (default $BUSBW_CONFIG, else "+configPath+" if it exists; \"\": none)")
	fl.StringVar(&c.bind, "bind", "", "IP:PORT or :PORT to listen on for gossip (default: every address; busbw run: any port)")
	if c.command != "worker" {
		c.addSelectionFlags(fl)
	}
	if c.command != "worker" && c.command != "members" {
		c.ssh.add(fl)
	}
}

func (c *clusterFlags) valid() error {
	if c.nodelist.given && len(c.listedNodes()) == 0 { // an empty variable or file must not select the whole cluster
		return usageError{errors.New("--nodelist names no node, or only those of --exclude")}
	}
	if c.secretFile == "" && c.source() != fromSSH && c.source() != fromLauncher {
		return usageError{fmt.Errorf("joining a cluster requires --secret-file (or BUSBW_SECRET_FILE, or secret-file in %s)", configPath)}
	}
	if c.advertise != "" {
		if _, err := netip.ParseAddr(c.advertise); err != nil {
			return usageError{fmt.Errorf("%s %q: expected an IP address", c.sourceOf("advertise"), c.advertise)}
		}
	}
	if c.dataPorts != "" {
		if _, err := cluster.ParsePorts(c.dataPorts); err != nil {
			return usageError{fmt.Errorf("%s %q: %w", c.sourceOf("data-ports"), c.dataPorts, err)}
		}
	}
	if c.bind != "" {
		if _, err := parseBind(c.bind); err != nil {
			return usageError{fmt.Errorf("%s %q: expected IP:PORT or :PORT, for example 192.0.2.1:7946", c.sourceOf("bind"), c.bind)}
		}
	}
	return nil
}

// resolve loads the defaults from the environment and the configuration file. It then rejects flags that have no
// effect with --join, or none without it, rather than ignore them.
func (c *clusterFlags) resolve(fl *pflag.FlagSet) error {
	if err := c.applyEnvAndConfig(fl); err != nil {
		return err
	}
	for _, name := range append(sshProgramFlags(), "sudo") {
		if fl.Changed(name) && c.source() != fromSSH {
			return usageError{fmt.Errorf("--%s requires --ssh", name)}
		}
	}
	if c.source() == fromSSH {
		if err := c.checkSSH(fl); err != nil {
			return usageError{err}
		}
		c.secretFile = "" // that of BUSBW_SECRET_FILE belongs to another cluster
	}
	if !c.isLocal() {
		if fl.Changed("local") {
			return usageError{fmt.Errorf("--local starts workers on this machine, and --join uses those of a cluster: omit one of them")}
		}
		if wait, err := fl.GetDuration("wait"); err == nil && fl.Changed("wait") {
			c.joinWait, c.awaitName = wait, true
		}
		return nil
	}
	if c.config != "" {
		return usageError{fmt.Errorf("--config %s has no join entry: add one, or use --join", c.config)}
	}
	needCluster := []string{"nodes", "nodelist", "exclude", "ranks"}
	if !c.onlyTask { // a job has the same command line for one node as for many
		needCluster = append(needCluster, "wait", "wait-busy", "secret-file", "advertise", "iface", "bind", "data-ports")
	}
	for _, name := range needCluster {
		if !fl.Changed(name) {
			continue
		}
		needed, instead := "--join or --ssh", ""
		if name == "secret-file" {
			needed = "--join"
		}
		if fl.Lookup("local") != nil {
			instead = "; on this machine use --local NODESxRANKS"
		}
		return usageError{fmt.Errorf("--%s requires %s%s", name, needed, instead)}
	}
	return nil
}

// addressRules returns the rules for choosing the address that this machine advertises.
func (c *clusterFlags) addressRules() cluster.AddrPreference {
	w := cluster.AddrPreference{Names: c.iface, Family: os.Getenv(ncclenv.SocketFamilyName)}
	w.Names = cmp.Or(w.Names, os.Getenv(ncclenv.SocketIfnameName))
	if c.advertise != "" {
		w.Advertise = netip.MustParseAddr(c.advertise) // checked by valid
	}
	return w
}

// gossipAddr returns --bind, or all addresses with the given port.
func (c *clusterFlags) gossipAddr(port uint16) netip.AddrPort {
	if c.bind != "" {
		at, _ := parseBind(c.bind) // checked by valid
		return at
	}
	return netip.AddrPortFrom(netip.Addr{}, port)
}

// parseBind parses IP:PORT, or :PORT for all addresses.
func parseBind(s string) (netip.AddrPort, error) {
	if port, ok := strings.CutPrefix(s, ":"); ok {
		n, err := strconv.ParseUint(port, 10, 16)
		return netip.AddrPortFrom(netip.Addr{}, uint16(n)), err
	}
	return netip.ParseAddrPort(s)
}

// ports returns --data-ports.
func (c *clusterFlags) ports() cluster.Ports {
	p, _ := cluster.ParsePorts(c.dataPorts) // checked by valid; "" means any port
	return p
}

// joinCluster joins the cluster as a member that runs no ranks. With --ssh, it starts that cluster first.
func (c *clusterFlags) joinCluster(ctx context.Context, errs io.Writer) (*launch.Client, error) {
	if c.source() == fromSSH {
		return c.startOverSSH(ctx, errs)
	}
	secret, err := c.readSecret()
	if err != nil {
		return nil, err
	}
	options := c.joinOptions(secret, errs)
	if c.awaitName {
		options.Timeout = measure.AwaitName(ctx, net.DefaultResolver.LookupHost, c.join, options.Timeout, options.Waiting)
	}
	joined, err := cluster.Join(ctx, options)
	if err != nil {
		return nil, err
	}
	if c.command != "members" { // it lists them all the same
		if err := joined.CheckReachable(ctx); err != nil {
			return nil, errors.Join(err, joined.Close())
		}
	}
	return c.newClient(joined, errs), nil
}

func (c *clusterFlags) readSecret() (cluster.Secret, error) {
	if c.source() == fromLauncher {
		return c.taskSecret, nil
	}
	return cluster.ReadSecret(c.secretFile)
}

func (c *clusterFlags) joinOptions(secret cluster.Secret, errs io.Writer) cluster.JoinOptions {
	return cluster.JoinOptions{
		Secret: secret, Seeds: c.join, Bind: c.gossipAddr(0), Ports: c.ports(), Want: c.addressRules(), Version: version,
		Log: logger(errs, slog.LevelWarn), Timeout: c.joinWait, Waiting: printWaiting(errs), Select: c.selection(),
	}
}

func (c *clusterFlags) newClient(joined *cluster.Cluster, errs io.Writer) *launch.Client {
	note := func(what string) { fmt.Fprintln(errs, "busbw: note:", what) }
	return &launch.Client{Cluster: joined, Command: c.command, BusyTimeout: c.busy, Note: note, Waiting: printWaiting(errs),
		Iface: launch.NewIface(c.dataIface())}
}

func printWaiting(errs io.Writer) func(why error, timeout time.Duration) {
	return func(why error, timeout time.Duration) { fmt.Fprintf(errs, "%v; trying for %s\n", why, timeout) }
}

// logger returns a text logger for messages at level or above.
func logger(errs io.Writer, level slog.Level) *slog.Logger {
	return slog.New(slog.NewTextHandler(errs, &slog.HandlerOptions{Level: level}))
}
