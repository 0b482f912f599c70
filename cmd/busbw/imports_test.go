package main

import (
	"maps"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"

	"busbw/reports/goldentest"
)

// allowedImports maps each component to those that it may import, directly or through them.
// A component is a listed package and the unlisted packages below it.
func allowedImports() map[string]string {
	return map[string]string{
		"cmd/busbw": "coordinator/verdict coordinator/cables coordinator/slurm coordinator/ssh worker/agent worker/runner reports/inputs",

		"coordinator/verdict":     "coordinator/measure coordinator/plan coordinator/pairs/parse",
		"coordinator/measure":     "coordinator/bench coordinator/accept coordinator/drift coordinator/selftest coordinator/fleet",
		"coordinator/selftest":    "coordinator/launch reports/render",
		"coordinator/bench":       "coordinator/launch coordinator/pairs",
		"coordinator/launch":      "coordinator/cluster coordinator/settings",
		"coordinator/ssh":         "coordinator/launch",
		"coordinator/slurm":       "coordinator/cluster",
		"coordinator/cluster":     "",
		"coordinator/settings":    "coordinator/document reports/record",
		"coordinator/accept":      "coordinator/profile reports/render",
		"coordinator/fleet":       "coordinator/profile",
		"coordinator/profile":     "coordinator/document coordinator/pairs reports/nccllog",
		"coordinator/drift":       "coordinator/pairs",
		"coordinator/pairs/parse": "coordinator/pairs reports/imports",
		"coordinator/pairs":       "reports",
		"coordinator/plan":        "coordinator/profile reports/render",
		"coordinator/cables":      "rdma reports",
		"coordinator/document":    "",

		"worker/agent":     "coordinator/launch worker/check reports/render",
		"worker/runner":    "coordinator/launch worker/node worker/nccl reports/nccllog",
		"worker/check":     "worker/recording worker/capture",
		"worker/recording": "worker/node",
		"worker/node":      "worker/gpu worker/nvml worker/topo",
		"worker/capture":   "worker/topo reports/imports",
		"worker/topo":      "worker/judge reports",
		"worker/judge":     "rdma reports/nccllog",
		"worker/nvml":      "reports/record",
		"worker/gpu":       "collectives",
		"worker/nccl":      "collectives",

		"reports/inputs":   "reports/imports",
		"reports/imports":  "reports/nccllog reports",
		"reports/nccllog":  "reports/workload reports/record",
		"reports/render":   "reports",
		"reports":          "reports/workload reports/record",
		"reports/workload": "reports/record",
		"reports/record":   "collectives",
		"rdma":             "collectives",
		"collectives":      "",
	}
}

// isLeaf reports whether every package may import pkg. Leaves import only other leaves.
func isLeaf(pkg string) bool {
	return slices.Contains([]string{
		"collectives/ncclenv", "rdma/completion", "rdma/ibdiag", "rdma/naming", "reports/atomicfile", "reports/findingid",
		"reports/filetree", "reports/guard", "reports/hardware", "reports/lazyregexp", "reports/lineprefix", "reports/nodename",
		"reports/sliceutil", "reports/stats", "reports/straggler", "reports/textfmt", "reports/textio", "worker/nccl/tuner",
	}, pkg)
}

// component returns the component of a package. A leaf or an unknown package is its own.
func component(pkg string) string {
	for dir := pkg; dir != "." && !isLeaf(pkg); dir = path.Dir(dir) {
		if _, ok := allowedImports()[dir]; ok {
			return dir
		}
	}
	return pkg
}

// imported returns the components that each component of the program imports, without leaves.
func imported(t *testing.T) map[string]string {
	t.Helper()
	list := exec.Command("go", "list", "-deps", "-f", `{{.ImportPath}} {{join .Imports " "}}`, ".")
	list.Env = append(os.Environ(), "CGO_ENABLED=1")
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]string{}
	for line := range strings.Lines(string(out)) {
		words := strings.Fields(line)
		pkg, ours := strings.CutPrefix(words[0], "busbw/")
		for _, w := range words[1:] {
			dep, ok := strings.CutPrefix(w, "busbw/")
			if w == "busbw/reports" {
				t.Errorf("%s imports %s, which is only for other programs: import the package that defines the name", pkg, w)
			}
			if from, to := component(pkg), component(dep); ours && ok && !isLeaf(dep) && from != to {
				all[from] += " " + to
			}
		}
	}
	return all
}

// leadsTo reports whether imports lead from one package to another.
func leadsTo(graph map[string]string, from, to string) bool {
	return slices.ContainsFunc(strings.Fields(graph[from]), func(next string) bool { return next == to || leadsTo(graph, next, to) })
}

func TestImportsGoOneWay(t *testing.T) {
	may := allowedImports()
	for pkg, deps := range imported(t) {
		for dep := range strings.FieldsSeq(deps) {
			if !leadsTo(may, pkg, dep) {
				t.Errorf("%s imports %s; it may use %q and what those use", pkg, dep, may[pkg])
			}
		}
	}
}

// The two directories would depend on each other, whatever allowedImports says.
func TestCoordinatorImportsNoWorker(t *testing.T) {
	for pkg, deps := range imported(t) {
		for dep := range strings.FieldsSeq(deps) {
			if strings.HasPrefix(pkg, "coordinator/") && strings.HasPrefix(dep, "worker/") {
				t.Errorf("%s imports %s: move what both need below them, or pass it in from cmd/busbw", pkg, dep)
			}
		}
	}
}

// The picture in docs/design.md is drawn from the imports. An arrow that follows from others is left out.
func TestMapOfPackages(t *testing.T) {
	const page, begin, end = "../../docs/design.md", "```mermaid\n", "```"
	all, want := imported(t), "graph TD\n"
	for _, pkg := range slices.Sorted(maps.Keys(all)) {
		deps := slices.Compact(slices.Sorted(strings.FieldsSeq(all[pkg])))
		direct := slices.DeleteFunc(slices.Clone(deps), func(dep string) bool {
			return slices.ContainsFunc(deps, func(other string) bool { return leadsTo(all, other, dep) })
		})
		want += "  " + pkg + " --> " + strings.Join(direct, " & ") + "\n"
	}
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, _ := strings.Cut(string(text), begin)
	got, after, _ := strings.Cut(rest, end)
	if *goldentest.Update {
		if err := os.WriteFile(page, []byte(before+begin+want+end+after), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if got != want {
		t.Errorf("%s has a stale picture; make map redraws it:\n%s", page, want)
	}
}
