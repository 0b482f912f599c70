package agent

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/reports/testkit/hosttest"
	"busbw/worker/node"
)

// The test binary also acts as the workers and runners that the tests start.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 {
		switch os.Args[1] {
		case "worker":
			exit(workerMain(os.Args[2:]))
		case "owner":
			exit(runAsOwner(context.Background(), os.Args[2], os.Args[3], func() {
				fmt.Println("started")
				time.Sleep(time.Hour)
			}))
		case RunnerVerb:
			if len(os.Args) > 2 && os.Args[2] == node.GPUsVerb {
				exit(fakeDriver())
			}
			if len(os.Args) > 2 && os.Args[2] == node.CUDAVerb {
				exit(node.PrintCUDA(os.Stdout))
			}
			exit(fakeRunner(os.Stdin, os.Stdout))
		}
	}
	hosttest.Isolate(m, hosttest.Machine)
	_, stop := signal.NotifyContext(context.Background(), os.Interrupt) // starts a goroutine that never ends, as go test -fuzz does
	stop()
	before := runtime.NumGoroutine()
	code := m.Run()
	// memberlist's last probes end within seconds.
	for deadline := time.Now().Add(timeLimit(10 * time.Second)); code == 0 &&
		runtime.NumGoroutine() > before; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			buf := make([]byte, 1<<20)
			fmt.Printf("%d goroutines, %d before:\n%s", runtime.NumGoroutine(), before, buf[:runtime.Stack(buf, true)])
			code = 1
		}
	}
	os.Exit(code)
}

func exit(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "busbw:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// workerMain is the equivalent of busbw worker.
func workerMain(args []string) error {
	fl := flag.NewFlagSet("worker", flag.ContinueOnError)
	fl.Bool(launch.OwnWorkerFlag, false, "")
	bind := fl.String("bind", "", "")
	join := fl.String("join", "", "")
	file := fl.String("secret-file", "", "")
	ranks := fl.Int("ranks", 0, "")
	name := fl.String("name", "", "")
	fl.String("log-level", "", "")
	fl.String("config", "", "")
	if err := fl.Parse(args); err != nil {
		return err
	}
	secret, err := cluster.ReadSecret(*file)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	return Serve(ctx, Options{
		Secret: secret, Seeds: []string{*join}, Bind: netip.MustParseAddrPort(*bind), Ranks: *ranks, Name: *name,
		Version: "test", Log: slog.New(slog.NewTextHandler(os.Stderr, nil)), Out: os.Stderr,
	})
}

// runAsOwner joins a cluster with one worker, runs a job on it, and calls then.
func runAsOwner(ctx context.Context, seed, secretFile string, then func()) error {
	secret, err := cluster.ReadSecret(secretFile)
	if err != nil {
		return err
	}
	c, err := cluster.Join(ctx, cluster.JoinOptions{
		Secret: secret, Seeds: []string{seed}, Bind: netip.MustParseAddrPort("127.0.0.1:0"),
		Version: "test", Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return err
	}
	ms, err := c.WaitWorkers(ctx, 1, nil)
	if err != nil {
		return err
	}
	nodes, err := launch.Nodes(ms, 0)
	if err != nil {
		return err
	}
	s, err := (&launch.Client{Cluster: c}).Start(ctx, ms, launch.Spec{Run: "own", Nodes: nodes})
	if err != nil {
		return err
	}
	if _, err := s.Do(ctx, "batch", func(int) any { return map[int]string{} }, time.Minute); err != nil {
		return err
	}
	then()
	return errors.Join(s.Close(), c.Close())
}

// fakeDriver replaces the process that queries the GPU driver. A file selects its behaviour.
func fakeDriver() error {
	b, _ := os.ReadFile(filepath.Join(os.Getenv("TMPDIR"), "driver"))
	switch string(b) {
	case "":
		return node.PrintGPUs(os.Stdout)
	case "hang":
		time.Sleep(time.Hour)
	case "die":
		syscall.Kill(os.Getpid(), syscall.SIGSEGV)
		time.Sleep(time.Hour)
	}
	fmt.Println(string(b))
	return nil
}

// fakeRunner is a scripted runner. Each command's body maps nodes to actions; a node without an action replies with
// its index.
func fakeRunner(in io.Reader, out io.Writer) error {
	dec, enc := json.NewDecoder(in), json.NewEncoder(out)
	var plan launch.Spec
	if err := dec.Decode(&plan); err != nil {
		return err
	}
	for {
		var c launch.Command
		if err := dec.Decode(&c); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		act := map[int]string{}
		if err := json.Unmarshal(c.Body, &act); err != nil {
			return err
		}
		e := launch.Event{Seq: c.Seq, Kind: launch.EventOK}
		verb, arg, _ := strings.Cut(act[plan.Node], " ")
		switch verb {
		case "":
			e.Body, _ = json.Marshal(plan.Node)
		case "plan":
			e.Body, _ = json.Marshal(plan)
		case "env":
			e.Body, _ = json.Marshal(os.Environ())
		case "big":
			e.Body, _ = json.Marshal(strings.Repeat("x", 4<<20))
		case "hang":
			time.Sleep(time.Hour)
		case "deaf": // ignores SIGTERM
			signal.Ignore(syscall.SIGTERM)
			time.Sleep(time.Hour)
		case "progress":
			enc.Encode(launch.Event{Kind: launch.EventHeartbeat, Progress: &launch.Progress{Rank: 2, Iteration: 7, Step: 3}})
			time.Sleep(time.Hour)
		case "die":
			return errors.New(arg)
		case "panic":
			panic(arg)
		case "kill":
			syscall.Kill(os.Getpid(), syscall.SIGKILL)
		case "freeze":
			syscall.Kill(os.Getpid(), syscall.SIGSTOP)
			time.Sleep(time.Hour) // another thread may take the signal, and this one must not answer meanwhile
		case "garbage":
			fmt.Fprintln(out, "this is not an event")
		case "fail":
			e.Kind, e.Error = launch.EventFailed, &launch.Fault{Rank: 2, Peer: 0, Link: "tcp", Text: arg}
		case "shut": // the peer is gone
			e.Kind, e.Error = launch.EventFailed, &launch.Fault{Rank: 0, Peer: 2,
				Link: "tcp", Text: "peer closed the connection", Consequence: true}
		default:
			return fmt.Errorf("puppet: %q?", verb)
		}
		if err := enc.Encode(e); err != nil {
			return err
		}
	}
}
