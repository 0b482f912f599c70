package capture

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestALongLogKeepsItsFaultsInLittleMemory(t *testing.T) {
	const call = "gpu1:7:7 [0] NCCL INFO AllReduce: opCount 0 sendbuff 0x1 recvbuff 0x2 count 1 datatype 7 op 0 root 0 comm 0x3 [nranks=8]\n"
	for id, fault := range map[string]string{
		findingid.GPUXid:        "[12.345678] NVRM: Xid (PCI:0000:9d:00): 79, pid=1, GPU has fallen off the bus.\n",
		findingid.RDMAPortState: "CA 'mlx5_0'\n\tCA type: MT4129\n\tPort 1:\n\t\tState: Down\n\t\tPhysical state: Polling\n",
	} {
		var log Log
		for step := range 2 * MaxWholeLogBytes / len(call) {
			fmt.Fprintf(&log, "%sstep %d, loss %d\n", call, step, step%7)
		}
		fmt.Fprint(&log, fault)
		kept := log.text.Len()
		found, err := log.Problems(nil)
		if hasFault := slices.ContainsFunc(found, func(f record.Finding) bool { return f.ID == id }); !hasFault || err != nil || kept > 1<<20 {
			t.Errorf("%s: kept %d bytes, and found %+v, %v", id, kept, found, err)
		}
	}
}

// Tools repeat their lines for each device, so a thinned log would lack the later ones.
func TestALongLogDoesNotPassWithoutItsLastPorts(t *testing.T) {
	const port = "CA 'mlx5_0'\n\tCA type: MT4129\n\tPort 1:\n\t\tState: Active\n\t\tPhysical state: LinkUp\n\t\tRate: 400\n"
	job := "gpu1:7:7 [0] NCCL INFO Using network IB\n" + strings.Repeat("step 1, loss 0.5\n", MaxWholeLogBytes/16)
	for _, ports := range []int{maxRepeats, maxRepeats + 1} {
		text := strings.Repeat(port, ports) + job
		var log Log
		log.Write([]byte(text))
		_, ofReport := log.Problems(nil)
		_, ofCheck := Read(strings.NewReader(text), "", 0)
		if isWhole := ports == maxRepeats; (ofReport == nil) != isWhole || (ofCheck == nil) != isWhole {
			t.Errorf("%d ports: errors %v and %v", ports, ofReport, ofCheck)
		}
	}
}
