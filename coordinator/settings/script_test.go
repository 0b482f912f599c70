package settings

import (
	"fmt"
	"strings"
	"testing"
)

// In these texts, @ stands for NCCL_.
func TestScripts(t *testing.T) {
	for text, want := range map[string]string{
		"export @A=1\nmpirun -x @B=2 \\\n a\nmpirun -x @C=3 b":                            "j:2 map[@A:1 @B:2] j:4 map[@A:1 @C:3]",
		"- mpirun\n- -x\n- @A=1\n- -x\n- @B\nenv:\n- name: @B\n  value: '2'":              "j map[@A:1 @B:2]",
		"- mpirun\n- -x\n- @A=1\n---\nargs: [\"mpirun\", \"-x\", \"@B=2,3\"]":             "j:1 map[@A:1] j:5 map[@B:2,3]",
		"export @A=1\nsrun hostname\nexport @B=2\nsrun a\nsrun b":                         "j map[@A:1 @B:2]",
		"export @A=1\nsrun a_perf\nunset @A; export @B=2\nsrun a_perf":                    "j:2 map[@A:1] j:4 map[@B:2]",
		"dev=ib\nexport @A=${dev}0 @B=\"${@B:-4}\" @HOME=$PWD\necho @C=1\nmpirun -x @A a": "j map[@A:ib0 @B:4]",
		"opts=\"-x @A=1 -x @B=2\"\nsrun bash -c 'export @C=3; a'":                         "j map[@A:1 @B:2 @C:3]",
		"#!/bin/sh\n@A=$(a)\n@B=2\nexport @B\necho $@A $@B":                               "j map[@B:2]",
		"export @A=$((3 * 1024))\n@B: null":                                               "j map[@A:3072]",
		"os.environ['@A'] = \"x,y\"\nos.environ.setdefault('@B', '2')":                    "j map[@A:x,y @B:2]",
		"def f():\n  os.environ['@A']='1'\n  os.environ['@DEBUG']=level":                  "j map[@A:1]",
		"if a:\n  os.environ['@A']='1'\nelse:\n  os.environ['@A']='2'":                    "line 4: @A depends on a condition",
		"os.environ['@A'] = str(n)":                                                       "line 1: @A is computed",
		"export @A=$((3<<10))":                                                            "j map[@A:3072]",
		"- value: x\n  name: @A\n- value: y\n  name: @B":                                  "j map[@A:x @B:y]",
		"[ -d /a ] && export @A=1 || export @A=2":                                         "line 1: @A depends on a condition",
		"export @A=1\nexport @A=2":                                                        "j map[@A:2]",
		"@ALGO=allreduce:tree;broadcast:ring":                                             "j map[@ALGO:allreduce:tree;broadcast:ring]",
		"if a; then export @A=1; else export @B=1; fi":                                    "line 1: @A depends on a condition",
		"export @A=/opt/$(arch)/a.xml":                                                    "line 1: @A is /opt/$(arch)/a.xml: a shell",
	} {
		var m Matrix
		got := ""
		if err := m.AddFile(Variant{Name: "j"}, "f", []byte(strings.ReplaceAll(text, "@", "NCCL_")), emptyEnv); err != nil {
			got = err.Error()
		}
		for _, v := range m.Named {
			got += fmt.Sprint(v.Name, " ", v.Env, " ")
		}
		if got = strings.ReplaceAll(got, "NCCL_", "@"); !strings.HasPrefix(got, want) || len(m.Named) != strings.Count(want, "map[") {
			t.Errorf("%q: %s; want %s", text, got, want)
		}
	}
}

// firstVariant returns the variables of the first variant in a text.
func firstVariant(text []byte, lookup func(string) (string, bool)) (env map[string]string, notes []string, err error) {
	var m Matrix
	if err := m.AddFile(Variant{}, "f", text, lookup); err != nil {
		return nil, nil, err
	}
	return m.Named[0].Env, m.notes, nil
}

func TestConditionsAreNoted(t *testing.T) {
	for _, text := range []string{"[ -n \"$X\" ] && export NCCL_A=1",
		"test -d /a || export NCCL_A=1", "export NCCL_A=1\nif a; then unset NCCL_A; fi"} {
		if env, notes, err := firstVariant([]byte(text), emptyEnv); env["NCCL_A"] != "1" ||
			!strings.Contains(fmt.Sprint(notes), "condition") {
			t.Errorf("%q: %v, %q, %v", text, env, notes, err)
		}
	}
}

func TestUnreadSettingsAreNoted(t *testing.T) {
	for text, want := range map[string]string{
		"{{- range $k, $v := .Values.env }}":                           "other files",
		"envFrom:":                                                     "other files",
		"source ./nccl-env.sh":                                         "other files",
		"export FI_PROVIDER=efa":                                       "only with --engine nccl",
		"export LD_PRELOAD=/opt/libnccl.so.2":                          "--library",
		"export LD_LIBRARY_PATH=/soft/aws-ofi-nccl/lib":                "--env LD_LIBRARY_PATH=",
		"export LD_LIBRARY_PATH=/a\nexport LD_LIBRARY_PATH=/libfabric": "--env LD_LIBRARY_PATH=",
		"export LD_PRELOAD=/opt/libnccl-net.so":                        "--env LD_LIBRARY_PATH=",
	} {
		if _, notes, err := firstVariant([]byte(text), emptyEnv); !strings.Contains(fmt.Sprint(notes), want) ||
			want == "other files" && len(notes) != 1 {
			t.Errorf("%q: %q, %v", text, notes, err)
		}
	}
}

func TestScriptsKeepTheConnections(t *testing.T) {
	for _, text := range []string{
		"export @=32\nsrun a", "mpirun -x @=32 a", "@=32 torchrun a", "srun bash -c 'export @=32; a'", "os.environ['@'] = '32'",
		"[ -d /a ] && export @=32", "env:\n- name: @\n  value: '32'", "@: 32", "export @=${@:-32}",
	} {
		for engine, want := range map[string]string{"nccl": "32", "native": ""} {
			m := Matrix{Engine: engine}
			err := m.AddFile(Variant{}, "f", []byte(strings.ReplaceAll(text, "@", connectionsName)), emptyEnv)
			if err != nil || m.Named[0].Env[connectionsName] != want || want == "" && !strings.Contains(fmt.Sprint(m.notes), connectionsName) {
				t.Errorf("%q on %s: %v, %q, %v", text, engine, m.Named, m.notes, err)
			}
		}
	}
}
