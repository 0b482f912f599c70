package judge

import (
	"testing"

	"busbw/reports/record"
)

func TestSettingsThatBelongInAFile(t *testing.T) {
	file := func(unlisted []string, set ...Setting) []record.Finding {
		return []record.Finding{NCCLSettings(NCCLFile{Name: "nccl.conf", Set: set, Unlisted: unlisted})}
	}
	site, override, missing := Setting{"NCCL_IB_TC", "106"}, Setting{"NCCL_ALGO", "Ring"}, []string{"g3"}
	checkRules(t, "nccl-conf", []ruleCase{
		{"the site's network", file(nil, site), "pass: nccl.conf, NCCL_IB_TC=106"},
		{"an override", file(nil, site, override), "warn: NCCL_ALGO=Ring, NCCL_IB_TC=106, NCCL_ALGO"},
		{"another machine's topology", file(missing, site), "warn: g3, NCCL_TOPO_FILE"},
	})
	expectEvidence(t, file(nil, site), "NCCL_IB_TC=106")
}
