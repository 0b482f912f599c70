package ssh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record/cmdline"
	"busbw/reports/record/nodename"
)

// Options configure Start.
type Options struct {
	Hosts     []Host
	Command   []string // nil: ssh
	Program   string   // this machine's busbw
	Plugin    string   // its tuner plugin; "" if there is none
	Installed string   // a busbw that the hosts have; "": they get a copy
	EveryGPU  bool     // see Order
	Sudo      bool     // likewise
	Ports     cluster.Ports
	Timeout   time.Duration // how long a host may be silent during its start
	Errs      io.Writer     // receives progress and notes

	DriverVariables map[string]string // for every worker
}

// Workers are the workers that Start has started. They run until Close, or until this process ends.
type Workers struct {
	Secret cluster.Secret

	options  Options
	order    Order // what all hosts have in common
	build    *build
	identity *cluster.Identity
	spawner  *launch.Spawner
	all      []*worker
	logins   chan struct{} // a semaphore
	retries  chan struct{} // the same, after a login was dropped
	closing  atomic.Bool
	printing sync.Mutex
}

// A worker is the state of one host.
type worker struct {
	Host
	ready      Ready
	connection *connection   // nil if it has failed
	lease      *launch.Lease // likewise
	failure    *Failure
	isSettled  atomic.Bool // it runs, or has failed
}

const (
	maxLogins = 64 // that are pending at once
	// maxRetries stays below the 10 pending logins from which sshd's default MaxStartups drops some, as on a jump host.
	maxRetries = 8
	loginTries = 5
	// progressInterval is how often the hosts that have not started yet are named.
	progressInterval = 5 * time.Second
)

// ErrSameMachine means that the hosts name a machine twice.
var ErrSameMachine = errors.New("are the same machine: list it once")

// Start starts a worker on each host, and returns when all listen or have failed. Such failures are no error.
func Start(ctx context.Context, o Options) (*Workers, error) {
	w, err := prepare(o)
	if err != nil {
		return nil, err
	}
	defer w.build.close()
	w.printf("starting %s through ssh\n", textfmt.Count(len(o.Hosts), "worker"))
	isOwn := ownMachine()
	w.startEach(ctx, sliceutil.Filter(w.all, func(x *worker) bool { return !isOwn(x.Name) }), false)
	// This machine comes last, to take the network through which it reaches the others.
	seeds := w.Seeds()
	w.order.Seeds = seeds[:min(1, len(seeds))]
	w.startEach(ctx, sliceutil.Filter(w.all, func(x *worker) bool { return isOwn(x.Name) }), true)
	if err := errors.Join(ctx.Err(), w.checkDistinct()); err != nil {
		return nil, errors.Join(err, w.Close())
	}
	return w, nil
}

func prepare(o Options) (w *Workers, err error) {
	w = &Workers{options: o, logins: make(chan struct{}, maxLogins), retries: make(chan struct{}, maxRetries)}
	w.all = sliceutil.Map(o.Hosts, func(h Host) *worker { return &worker{Host: h} })
	w.order = Order{Secret: cluster.NewKey(), EveryGPU: o.EveryGPU, Ports: o.Ports, Sudo: o.Sudo, Env: forwardedVariables(o.DriverVariables)}
	w.order.Dir, _ = os.Getwd() // without one, the workers stay at home
	if _, err := exec.LookPath(w.command()[0]); err != nil {
		if !cmdline.IsProgram(w.command()[0]) { // the error would repeat it
			return nil, errors.New("--ssh-command must begin with a program; to set a variable, export it")
		}
		return nil, fmt.Errorf("%w; install OpenSSH's client, or name it with --ssh-command", err)
	}
	if w.Secret, err = cluster.SecretOf(w.order.Secret); err != nil {
		return nil, err
	}
	if w.identity, err = cluster.NewCaller(w.Secret, "ssh"); err != nil {
		return nil, err
	}
	if o.Installed != "" {
		w.build = installedBuild(o.Installed)
	} else if w.build, err = openBuild(o.Program, o.Plugin); err != nil {
		return nil, err
	}
	w.spawner = launch.NewSpawner()
	return w, nil
}

func (w *Workers) command() []string {
	if w.options.Command == nil {
		return []string{"ssh"}
	}
	return w.options.Command
}

func (w *Workers) printf(format string, args ...any) {
	w.printing.Lock()
	defer w.printing.Unlock()
	fmt.Fprintf(w.options.Errs, format, args...)
}

// ownMachine returns a function that reports whether a name is this machine's, or one of its addresses.
func ownMachine() func(name string) bool {
	hostName, _ := os.Hostname() // what cannot be read matches nothing
	addrs, _ := net.InterfaceAddrs()
	return func(name string) bool {
		hasAddress := slices.ContainsFunc(addrs, func(a net.Addr) bool {
			prefix, err := netip.ParsePrefix(a.String())
			return err == nil && prefix.Addr().String() == name
		})
		return hasAddress || name == "localhost" || nodename.Same(name, hostName)
	}
}

// startEach starts the workers at once, and names those that take long.
func (w *Workers) startEach(ctx context.Context, workers []*worker, onThisMachine bool) {
	var all sync.WaitGroup
	for _, x := range workers {
		// Many nodes cannot log in to themselves. But another user or command may lead elsewhere, as into a container.
		isDirect := onThisMachine && x.User == "" && keepsDestination(w.options.Command)
		all.Go(func() { w.start(ctx, x, isDirect) })
	}
	done := make(chan struct{})
	go func() {
		all.Wait()
		close(done)
	}()
	for printed := 0; ; {
		select {
		case <-done:
			return
		case <-time.After(progressInterval):
		}
		late := sliceutil.Filter(workers, func(x *worker) bool { return !x.isSettled.Load() })
		if len(late) != printed && len(late) > 0 {
			w.printf("waiting for %s\n", textfmt.Hostlist(sliceutil.Map(late, func(x *worker) string { return x.Name })))
		}
		printed = len(late)
	}
}

// start starts one worker, and takes its lease.
func (w *Workers) start(ctx context.Context, x *worker, isDirect bool) {
	defer x.isSettled.Store(true)
	c := w.try(ctx, x, isDirect, w.logins)
	for try := 1; try < loginTries && x.failure != nil && x.failure.Cause == Throttled; try++ {
		select {
		case <-ctx.Done():
			return
		case <-time.After(cluster.Jitter(time.Duration(try) * 300 * time.Millisecond)):
		}
		c = w.try(ctx, x, isDirect, w.retries)
	}
	if x.failure != nil {
		return
	}
	lease, err := launch.TakeLease(ctx, w.identity, cluster.Member{Host: x.Name, API: x.ready.API, Fingerprint: x.ready.Fingerprint})
	if err != nil {
		c.stop()
		x.failure = x.unreachable(x.ready.API, err)
		return
	}
	x.connection, x.lease = c, lease
	go func() {
		<-c.exited
		if !w.closing.Load() {
			w.printf("busbw: note: the ssh session of %s has ended: %s\n", x.Name, w.Secret.Redact(c.lastWords()))
		}
	}()
}

// try makes one attempt to start a worker, and sets its ready or its failure. It holds a place in pending until the login.
func (w *Workers) try(ctx context.Context, x *worker, isDirect bool, pending chan struct{}) *connection {
	pending <- struct{}{}
	h := &handshake{build: w.build, order: w.order, timeout: w.options.Timeout, isLoggedIn: isDirect,
		onLogin: sync.OnceFunc(func() { <-pending }),
		onCopy:  func() { w.printf("copying busbw to the nodes that lack this build\n") },
	}
	defer h.onLogin()
	h.order.Name, h.order.Slots = x.Name, x.Slots
	args := sshArguments(w.command(), x.Host)
	cmd, script := exec.Command(args[0], args[1:]...), w.build.script
	if isDirect {
		cmd, script = exec.Command(w.options.Program, WorkerVerb), ""
		cmd.Env = ownEnvironment()
	}
	err := ctx.Err()
	if err == nil {
		h.connection, err = connect(w.spawner, cmd, w.command())
	}
	if err != nil {
		x.failure = h.fail(NoLogin, err.Error())
		return nil
	}
	x.ready, x.failure = h.run(ctx, script)
	return h.connection
}

func (x *worker) unreachable(at netip.AddrPort, err error) *Failure {
	if dial, ok := errors.AsType[*net.OpError](err); ok {
		err = dial.Err
	}
	reason := fmt.Sprintf("ssh works, but this machine cannot reach the worker at %s: %v", at, err)
	return &Failure{Host: x.Name, Cause: Unreachable, Reason: reason}
}

func (w *Workers) running() []*worker {
	return sliceutil.Filter(w.all, func(x *worker) bool { return x.connection != nil })
}

// checkDistinct returns an error if two workers share a machine. They would pass loopback off as a network.
func (w *Workers) checkDistinct() error {
	names := map[string]string{}
	for _, x := range w.running() {
		if other, isTaken := names[x.ready.Machine]; isTaken {
			return fmt.Errorf("%s and %s %w", other, x.Name, ErrSameMachine)
		}
		names[x.ready.Machine] = x.Name
	}
	return nil
}

// Seeds returns the gossip address of each worker that runs.
func (w *Workers) Seeds() []string {
	return sliceutil.Map(w.running(), func(x *worker) string { return x.ready.Gossip.String() })
}

// HostNames returns what the machines of the running workers call themselves, by the names of their hosts.
func (w *Workers) HostNames() map[string]string {
	names := map[string]string{}
	for _, x := range w.running() {
		names[x.Name] = textfmt.Clean(x.ready.HostName, cluster.MaxHost)
	}
	return names
}

// Listed returns the running workers of these nodes, in their order.
func (w *Workers) Listed(nodes []nodename.Node) (list []cluster.Listed) {
	byName := map[string]*worker{}
	for _, x := range w.running() {
		byName[x.Name] = x
	}
	for _, n := range nodes {
		if x := byName[n.Name]; x != nil {
			list = append(list, cluster.Listed{Fingerprint: x.ready.Fingerprint, Node: n})
		}
	}
	return list
}

// Failures returns the hosts without a worker.
func (w *Workers) Failures() (all Failures) {
	for _, x := range w.all {
		if x.failure != nil {
			all = append(all, *x.failure)
		}
	}
	return all
}

// FailAbsent counts the workers that are not among the members as unreachable.
func (w *Workers) FailAbsent(members []cluster.Member) {
	joined := map[cluster.Fingerprint]bool{}
	for _, m := range members {
		joined[m.Fingerprint] = true
	}
	for _, x := range w.running() {
		if !joined[x.ready.Fingerprint] {
			x.failure = x.unreachable(x.ready.Gossip, errors.New("gossip got no answer"))
		}
	}
}

// Close stops the workers, and waits for them.
func (w *Workers) Close() error {
	w.closing.Store(true)
	var all sync.WaitGroup
	for _, x := range w.running() {
		all.Go(func() {
			x.lease.Close()
			x.connection.stop()
		})
	}
	all.Wait()
	w.spawner.Close()
	return nil
}
