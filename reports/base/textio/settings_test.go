package textio

import (
	"fmt"
	"strings"
	"testing"
)

func TestSettings(t *testing.T) {
	for text, want := range map[string]string{
		"NCCL_ALGO=Ring": "NCCL_ALGO=Ring!",
		"export NCCL_ALGO=Ring NCCL_PROTO='LL LL128' # both":                       "NCCL_ALGO=Ring NCCL_PROTO=LL LL128!",
		"+ export NCCL_ALGO=Ring":                                                  "NCCL_ALGO=Ring!",
		`declare -x NCCL_ALGO="Ring"`:                                              "NCCL_ALGO=Ring!",
		"setenv NCCL_ALGO Ring":                                                    "NCCL_ALGO=Ring!",
		"mpirun -np 8 -x NCCL_ALGO=Ring -x PATH -xNCCL_B=1 ./all_reduce_perf -b 8": "NCCL_ALGO=Ring PATH NCCL_B=1",
		"mpiexec -genv NCCL_ALGO Ring -n 2 x":                                      "NCCL_ALGO=Ring",
		"NCCL_ALGO=Tree srun ./all_reduce_perf":                                    "NCCL_ALGO=Tree",
		"#SBATCH --export=ALL,NCCL_IB_HCA=mlx5_0,mlx5_1,NCCL_ALGO=Ring":            "NCCL_IB_HCA=mlx5_0,mlx5_1 NCCL_ALGO=Ring!",
		"- name: NCCL_ALGO\n  value: \"Ring\"":                                     "!NCCL_ALGO=Ring!",
		"- {name: NCCL_ALGO, value: Ring}":                                         "NCCL_ALGO=Ring!",
		"- -x\n- NCCL_ALGO=Ring":                                                   "NCCL_ALGO=Ring!",
		"NCCL_ALGO: Ring":                                                          "NCCL_ALGO=Ring!",
		"unset NCCL_ALGO":                                                          "NCCL_ALGO!",
		"try NCCL_P2P_DISABLE=1 first":                                             "",
		"# NCCL_ALGO=Ring mpirun ./test":                                           "NCCL_ALGO=Ring",
		"# NCCL_ALGO=Ring":                                                         "",
		"name: x y":                                                                "",
	} {
		var s Settings
		var got []string
		for line := range strings.SplitSeq(text, "\n") {
			set, only, err := s.Line(line)
			if err != nil {
				t.Fatal(err)
			}
			var all []string
			for _, v := range set {
				if v.Bare {
					all = append(all, v.Name)
				} else {
					all = append(all, fmt.Sprintf("%s=%s", v.Name, v.Value))
				}
			}
			mark := ""
			if only {
				mark = "!"
			}
			got = append(got, strings.Join(all, " ")+mark)
		}
		if g := strings.Join(got, ""); g != want {
			t.Errorf("%q: %q, want %q", text, g, want)
		}
	}
}

func TestSettingsAfterPrompts(t *testing.T) {
	for prompt, want := range map[string]bool{"$ ": true, "me@gpu01:~/x$ ": true, "[root@gpu01 ~]# ": true, "# ": false, "$ echo ": false} {
		set, only, err := new(Settings).Line(prompt + "export NCCL_IB_HCA=mlx5")
		if err != nil || only != want || want && set[0] != (Setting{Name: "NCCL_IB_HCA", Value: "mlx5"}) {
			t.Errorf("%q: %v, %v, %v", prompt, set, only, err)
		}
	}
}
