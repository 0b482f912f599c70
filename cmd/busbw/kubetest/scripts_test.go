package kubetest

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"busbw/reports/testkit/skiptest"
)

// printed are the commands with which a Job ends; "" if there is none.
type printed struct{ copy, again string }

func commandsIn(log string) (p printed) {
	for line := range strings.SplitSeq(log, "\n") {
		switch {
		case !strings.HasPrefix(line, "kubectl "):
		case strings.Contains(line, " cp "):
			p.copy = line
		default:
			p.again = line
		}
	}
	return p
}

// fakeKubectl knows three nodes, and records each change. Like the real one, it refuses to remove a taint that is absent.
const fakeKubectl = `case $* in
"get nodes -o name") printf 'node/%s\n' gpu-1 gpu-2 gpu-3 ;;
"get nodes"*) for node in $TAINTED; do echo node/$node; done ;;
"get daemonset"*) echo 3 ;;
rollout*) ;;
"taint nodes $TAINTED busbw/accept- --overwrite") echo "$*" >>changes ;;
taint*busbw/accept-*) echo 'taint "busbw/accept" not found' >&2; exit 1 ;;
*) echo "$*" >>changes ;;
esac`

// fakeBusbw records its arguments, and finds its reports already written.
const fakeBusbw = `echo "$*" >arguments; exit $STATUS`

// job runs the Job's scripts with nothing but busybox and the fakes.
type job struct{ cluster }

func newJob(t *testing.T) job {
	busybox, err := exec.LookPath("busybox")
	if err != nil {
		skiptest.Missing(t, "busybox is not installed")
	}
	j := job{cluster{T: t, dir: t.TempDir()}}
	for _, name := range []string{"count.sh", "accept.sh", "label.sh"} {
		text, err := os.ReadFile("../../../docs/deploy/kubernetes/helm/scripts/" + name)
		j.check(err)
		j.write(name, strings.NewReplacer("/out/", "out/", "=/reports/", "=reports/").Replace(string(text)))
	}
	j.write("out/count", "3\n")
	j.install("kubectl", fakeKubectl)
	j.install("busbw", fakeBusbw)
	for _, applet := range []string{"sh", "sed", "grep", "cat", "sleep"} {
		j.check(os.Symlink(busybox, j.path("bin", applet)))
	}
	return j
}

func (j job) install(name, script string) {
	j.write("bin/"+name, "#!"+j.path("bin/sh")+"\n"+script+"\n")
	j.check(os.Chmod(j.path("bin", name), 0o700))
}

func (j job) shell(line string, env ...string) *exec.Cmd {
	cmd := exec.Command(j.path("bin/sh"), "-ec", line)
	cmd.Dir = j.dir
	cmd.Env = append([]string{"PATH=" + j.path("bin"), "POD=pod", "NODE=gpu-1", "NAMESPACE=busbw", "RELEASE=bench", "PORT=7946",
		"WAIT=5m", "PROFILE=small", "SOAK=20m"}, env...)
	return cmd
}

// outcome is what busbw accept leaves.
type outcome struct {
	statuses, next       string
	soaked, clusterFails bool
}

// finish runs the three steps, and returns their log.
func (j job) finish(o outcome, args string, env ...string) (string, error) {
	report := fmt.Sprintf("{\n  \"conclusion\": {\n    \"next\": %q\n  }", o.next)
	if o.soaked {
		report += ",\n  \"soak_seconds\": 1200"
	}
	j.write("reports/pod/report.json", report+"\n}\n")
	j.write("reports/pod/node_status.txt", o.statuses)
	status := "STATUS=0"
	if o.clusterFails || strings.Count(o.statuses, "passed ") < strings.Count(o.statuses, "\n") {
		status = "STATUS=3"
	}
	log, err := j.shell("sh count.sh; sh accept.sh "+args+"; sh label.sh", append([]string{status}, env...)...).CombinedOutput()
	return string(log), err
}

const (
	allPassed = "passed gpu-1\npassed gpu-2\npassed gpu-3\n"
	oneFailed = "passed gpu-1\npassed gpu-2\nfailed gpu-3\n"
	accept    = "busbw accept --join busbw:7946 --secret-file /etc/busbw/key --advertise 10.0.0.1 --profile small "
)

func TestScriptsChangeNodes(t *testing.T) {
	const (
		taint      = "taint nodes gpu-3 busbw/accept=failed:NoSchedule\n"
		oneLabeled = "label nodes gpu-3 busbw/accept=failed\nlabel nodes gpu-1 gpu-2 busbw/accept=passed\n" +
			"annotate nodes gpu-3 gpu-1 gpu-2 busbw/report=gpu-1:pod\n"
	)
	for name, c := range map[string]struct {
		statuses string
		env      []string
		want     string
		fails    bool
	}{
		"no node is tainted": {statuses: allPassed,
			want: "label nodes gpu-1 gpu-2 gpu-3 busbw/accept=passed\nannotate nodes gpu-1 gpu-2 gpu-3 busbw/report=gpu-1:pod\n"},
		"a node fails":   {statuses: oneFailed, want: taint + oneLabeled},
		"without taints": {statuses: oneFailed, env: []string{"TAINT=false"}, want: oneLabeled},
		"a repaired node": {statuses: "passed gpu-3\n", env: []string{"TAINTED=gpu-3", "TAINT=false"},
			want: "label nodes gpu-3 busbw/accept=passed\ntaint nodes gpu-3 busbw/accept-\nannotate nodes gpu-3 busbw/report=gpu-1:pod\n"},
		"no node is verified": {statuses: "unverified gpu-3\nfailed gpu-.\n", env: []string{"TAINTED=gpu-3"}, fails: true},
		"busbw could not run": {statuses: allPassed, env: []string{"STATUS=1"}, fails: true},
		"it could not finish": {statuses: oneFailed, env: []string{"STATUS=1"}, fails: true},
		"a flag is wrong":     {statuses: oneFailed, env: []string{"STATUS=2"}, fails: true},
		"no reference":        {statuses: strings.ReplaceAll(allPassed, "passed", "unverified"), fails: true},
		"one is unverified": {statuses: "passed gpu-1\nunverified gpu-3\n", env: []string{"TAINTED=gpu-3"},
			want: "label nodes gpu-1 busbw/accept=passed\nannotate nodes gpu-1 busbw/report=gpu-1:pod\n"},
	} {
		t.Run(name, func(t *testing.T) {
			j := newJob(t)
			log, err := j.finish(outcome{statuses: c.statuses}, "", c.env...)
			if got := strings.ReplaceAll(j.read("changes"), " --overwrite", ""); got != c.want || (err != nil) != c.fails {
				t.Errorf("%v; changes:\n%swant:\n%slog:\n%s", err, got, c.want, log)
			}
		})
	}
}

func TestScriptsPrintTheNextStep(t *testing.T) {
	const none = "no command"
	for name, c := range map[string]struct {
		outcome
		args, before, want string
	}{
		"a node fails": {outcome: outcome{statuses: oneFailed, next: "try --soak 1m; then " + accept + "--only 'gpu-[1,3]'"},
			want: "--only gpu-[1,3]"},
		"the delivery travels": {outcome: outcome{statuses: oneFailed, next: accept + "--final-soak 20m --expect 'gpu-[1-4]' --only gpu-3"},
			want: "--only gpu-3 --expect gpu-[1-4]"},
		"a fault of the soak": {outcome: outcome{statuses: oneFailed, next: accept + "--soak 20m --only gpu-3", soaked: true},
			before: "--soak 20m", want: "--only gpu-3 --soak 20m"},
		"a slow uplink": {outcome: outcome{statuses: allPassed, next: accept + "--soak 20m --nodes 3", soaked: true, clusterFails: true},
			want: "--nodes 3 --soak 20m"},
		"a lost worker": {outcome: outcome{statuses: oneFailed, next: accept + "--nodes 3 --expect gpu-3"}, want: "--expect gpu-3 --nodes 3"},
		"no acceptance is suggested": {outcome: outcome{statuses: oneFailed, next: "busbw sweep --join busbw --time 1s"},
			before: "--only gpu-3", want: "--only gpu-3"},
		"a name that is a command": {outcome: outcome{statuses: oneFailed, next: accept + "--only 'a;$(b)'"}, want: ""},
		"the re-test passes": {outcome: outcome{statuses: "passed gpu-3\n", next: accept + "--soak 30m --expect 'gpu-[1-4]'", soaked: true},
			before: "--only gpu-3", want: "--soak 20m --expect gpu-[1-4]"},
		"a re-test of all passes": {outcome: outcome{statuses: allPassed},
			before: "--expect gpu-[1-3] --nodes 3", want: "--soak 20m --expect gpu-[1-3] --nodes 3"},
		"the user's re-test passes": {outcome: outcome{statuses: "passed gpu-3\n", next: accept + "--soak 30m --nodes 3"},
			args: "--only=gpu-3", want: "--soak 20m --nodes 3"},
		"a replaced node passes": {outcome: outcome{statuses: "passed gpu-3\n", next: accept + "--soak 30m --nodes 3 --only gpu-3"},
			before: "--only gpu-3", want: "--soak 20m --only gpu-3"},
		"and then its soak":    {outcome: outcome{statuses: "passed gpu-3\n", soaked: true}, before: "--soak 20m --only gpu-3", want: none},
		"all pass":             {outcome: outcome{statuses: allPassed}, want: "--soak 20m --expect gpu-1,gpu-2,gpu-3 --nodes 3"},
		"all pass with a soak": {outcome: outcome{statuses: allPassed, soaked: true}, before: "--soak 20m", want: none},
	} {
		t.Run(name, func(t *testing.T) {
			log, err := newJob(t).finish(c.outcome, c.args, "NEXT="+c.before)
			want := "kubectl --namespace=busbw delete jobs -l app=busbw-accept && " +
				"helm upgrade bench helm --namespace=busbw --reuse-values --set-literal 'accept.next=" + c.want + "'"
			if c.want == none {
				want = ""
			}
			if got := commandsIn(log); err != nil || got.again != want || got.copy == "" {
				t.Errorf("%v; want %q in\n%s", err, want, log)
			}
		})
	}
}

func TestScriptsDropTheScopeOfAnEarlierRun(t *testing.T) {
	const args = "--only gpu-3 '--leaves=a b' --only=gpu-2 --soak=1h"
	for next, want := range map[string]string{
		"":                     "--only gpu-3 --leaves=a b --only=gpu-2 --soak=1h",
		"--soak 20m --nodes 3": "--soak 20m --nodes 3 --leaves=a b --soak=1h",
	} {
		j := newJob(t)
		log, err := j.finish(outcome{statuses: allPassed}, args, "NEXT="+next)
		if _, got, _ := strings.Cut(j.read("arguments"), "--output=reports/pod "); err != nil || got != want+"\n" {
			t.Errorf("after %q: %v, arguments %q, want %q\n%s", next, err, got, want, log)
		}
	}
}

// The kubelet signals only the shell, and kills the other processes when it has ended.
func TestScriptsPassTheSignalOn(t *testing.T) {
	j := newJob(t)
	j.install("busbw", `trap 'sleep 0.2; echo written >report; exit 1' TERM
echo yes >started
while [ -e started ]; do sleep 0.05; done`)
	cmd := j.shell("exec sh accept.sh")
	j.check(cmd.Start())
	j.await("busbw's start", func() bool { return j.read("started") != "" })
	j.check(cmd.Process.Signal(syscall.SIGTERM))
	if err := cmd.Wait(); err == nil || j.read("report") == "" {
		t.Errorf("the script ended with %v, and the report is %q", err, j.read("report"))
	}
}
