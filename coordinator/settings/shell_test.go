package settings

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"busbw/reports/testkit/skiptest"
)

// A scriptWriter writes random scripts that use only builtins. In them, @ stands for NCCL_.
type scriptWriter struct {
	*rand.Rand
	unknowns  bool // use $U, which only bash knows
	functions int
}

func (w *scriptWriter) pick(from ...string) string { return from[w.IntN(len(from))] }

func (w *scriptWriter) name() string { return w.pick("@A", "@B", "@C", "x", "y") }

func (w *scriptWriter) value() string {
	if w.unknowns && w.IntN(12) == 0 {
		return w.pick("$U", "$(echo $U)", "${U#1}", "$((U + 1))")
	}
	return w.pick("1", "2", "3", "'a b'", "$x", `"${y:-4}"`, "${@A:-5}", "$((2 * 3))", "${x#1}", "${x:+6}", "${#y}", "a$y",
		`\^a\ b`, `"a\b\$"`, `$'a'`, `${x/1/2}`)
}

func (w *scriptWriter) condition() string {
	if w.unknowns && w.IntN(3) == 0 {
		return w.pick(`[ "$U" = 1 ]`, "[[ $U == 2* ]]", "((U > 1))")
	}
	return w.pick("true", "false", "! true", `[ "$x" = 1 ]`, `[ -z "$y" ]`, "[[ $x == a* || $y != 2 ]]", "((2 > 1))", "test 1 -ge 2")
}

func (w *scriptWriter) block(depth int) string {
	var lines []string
	for range 1 + w.IntN(3) {
		lines = append(lines, w.statement(depth))
	}
	return strings.Join(lines, "\n") + "\n"
}

func (w *scriptWriter) statement(depth int) string {
	assignment := w.name() + "=" + w.value()
	if depth == 0 || w.IntN(2) == 0 {
		return w.pick(assignment, "export "+assignment, "export "+assignment, "declare -x "+assignment, "export "+w.name(),
			"export -n "+w.name(), "unset "+w.pick("@A", "@B"), "srun ./train", assignment+" srun ./train", w.pick("set -a", "set +a"),
			w.name()+"+=7", ": '\nexport @A=9\n'", ": <<EOF\nexport @B=9\nEOF", "eval export @C=8", "export "+assignment+" | :",
			w.condition()+" && export "+assignment+" || export @C=0")
	}
	body := w.block(depth - 1)
	w.functions++
	f := fmt.Sprint("f", w.functions)
	return w.pick(
		"if "+w.condition()+"; then\n"+body+"fi",
		"if "+w.condition()+"; then\n"+body+"elif "+w.condition()+"; then\n"+w.block(depth-1)+"else\n"+w.block(depth-1)+"fi",
		"case "+w.value()+" in 1|2)\n"+body+w.pick(";;", ";&")+" a*) ;; *)\n"+w.block(depth-1)+"esac",
		"for x in 1 2; do\n"+body+w.condition()+w.pick(" && break", " && continue")+"\n"+w.block(depth-1)+"done",
		"while true; do\n"+body+"break\ndone",
		"(\n"+body+w.condition()+" && exit\n"+w.block(depth-1)+")",
		f+"() {\n"+body+"}",
		f+"() {\nlocal "+w.name()+"=$1\n"+body+w.condition()+" && return\n"+w.block(depth-1)+"}\n"+f+" 3")
}

func randomScript(seed uint64, unknowns bool) string {
	w := &scriptWriter{Rand: rand.New(rand.NewPCG(seed, 1)), unknowns: unknowns}
	return strings.ReplaceAll("#!/bin/bash\nx=1 y=\n"+w.block(2)+w.block(2)+"srun ./train\n", "@", "NCCL_")
}

// launchesInBash returns the settings that each launch of a script gets from bash.
func launchesInBash(t *testing.T, script, unknown string) map[string]bool {
	t.Helper()
	bash := exec.Command("bash", "-c", "srun() { env; echo END; }\n"+script)
	bash.Env = []string{"PATH=/usr/bin:/bin", "U=" + unknown}
	out, err := bash.Output()
	if err != nil {
		t.Fatalf("%v:\n%s", err, script)
	}
	launches, env := map[string]bool{}, map[string]string{}
	for line := range strings.Lines(string(out)) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "=")
		if isSetting(name) {
			env[name] = value
		} else if name == "END" && len(env) > 0 {
			launches[fmt.Sprint(env)], env = true, map[string]string{}
		}
	}
	return launches
}

// A script that decides everything has the variants that bash launches. Any other is refused, or has those and more.
func TestVariantsAreWhatBashLaunches(t *testing.T) {
	if _, err := exec.LookPath("bash"); err != nil {
		skiptest.Missing(t, "bash")
	}
	seeds, read := uint64(1000), uint64(0)
	if testing.Short() {
		seeds = 60
	}
	for seed := range seeds {
		unknowns := seed%2 == 1
		script := randomScript(seed, unknowns)
		var m Matrix
		if err := m.AddFile(Variant{}, "f", []byte(script), emptyEnv); err != nil {
			if !unknowns {
				t.Errorf("seed %d: %v\n%s", seed, err, script)
			}
			continue
		}
		read++
		got, want := map[string]bool{}, launchesInBash(t, script, "1")
		for _, v := range m.Named {
			if len(v.Env) > 0 {
				got[fmt.Sprint(v.Env)] = true
			}
		}
		if unknowns {
			maps.Copy(want, launchesInBash(t, script, "2"))
			maps.DeleteFunc(got, func(env string, _ bool) bool { return !want[env] })
		}
		if !maps.Equal(got, want) {
			t.Errorf("seed %d: %v, bash has %v\n%s", seed, slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(want)), script)
		}
	}
	if read < seeds*3/4 {
		t.Errorf("read only %d of %d scripts", read, seeds)
	}
}
