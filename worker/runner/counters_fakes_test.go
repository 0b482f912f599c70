//go:build linux && cgo

package runner

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"busbw/coordinator/launch"
	"busbw/worker/gpu/gputest"
	"busbw/worker/node"
)

// The fake libibverbs turns changes in the files of its machine into events.
func TestEventsOfPortsReachTheReplies(t *testing.T) {
	if !onTwoPorts(t) {
		return
	}
	r := twoPortNodes(t, "host", 2).runners[1]
	change := func(device, file, text string) {
		must(t, os.WriteFile("/sys/class/infiniband/"+device+"/ports/1/"+file, []byte(text), 0o600))
	}
	warnings := func() int { return len(replyTo[launch.PortsReply](t, r, launch.KindPorts, nil).Warnings) }
	change("mlx5_0", "pkeys/1", "0x8001")
	change("mlx5_1", "pkeys/1", "0x8001")
	expectKnown(t, "once per port, although both ranks see them", []int{warnings(), warnings()}, []int{2, 0})
	change("mlx5_1", "pkeys/1", "0x8002")
	expectKnown(t, "in a link test",
		len(replyTo[launch.PairTimes](t, r, launch.KindPairTest, launch.PairTest{Kind: "write_bw"}).Warnings), 1)

	change("mlx5_1", "state", "1: DOWN")
	_, err := r.reportCounters()
	f := r.fault(err)
	expectValues(t, "2 -1 verbs", f.Rank, f.Peer, f.Link)
	synctest.Test(t, func(t *testing.T) { // a heartbeat finds the event of the other rank
		go r.sendHeartbeats(t.Context())
		time.Sleep(time.Second)
	})
	expectValues(t, "3", r.fault(r.abort.Err()).Rank)
}

// onFakeNVML is onFakeGPUs for three GPUs with 18 NVLinks each. Only the first two have peer access.
func onFakeNVML(t *testing.T) bool {
	if gputest.Child() {
		gpus, _ := node.LocalGPUs(fstest.MapFS{})
		t.Setenv("FAKECUDA_PCI", gpus[0].PCI+","+gpus[1].PCI+","+gpus[2].PCI)
		return true
	}
	dir, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/NVIDIA/go-nvml").Output()
	must(t, err)
	lib := gputest.BuildLibrary(t, "libnvidia-ml.so.1", "../nvml/testdata", "-w", "-I"+strings.TrimSpace(string(dir))+"/pkg/nvml")
	return onFakeGPUs(t, gputest.Libraries+lib, "FAKE_GPUS=3", "FAKECUDA_DEVICES=3", "FAKECUDA_P2P=pairs")
}

func TestNVLinksAreKnownThroughNVML(t *testing.T) {
	if !onFakeNVML(t) {
		return
	}
	r := secondNode(t, 2, true)
	expectValues(t, "NVLink 450", r.peer.Name, r.peer.GBps)
	replyTo[struct{}](t, r, launch.KindMark, nil)
	sent := replyTo[launch.PortsReply](t, r, launch.KindPorts, nil).Sent
	expectValues(t, "2 GPU1 450", len(sent), sent[1].Device, sent[1].Carries)
	unknown := unopenedNode(t, 1, 0)
	unknown.watchGPUs([]string{"0000:ff:00.0"}, true)
	expectKnown(t, "counters of an unknown GPU", unknown.gpuCounters, nil)

	r = secondNode(t, 3, true)
	r.gpus.islands = [][]int{{0, 0}, {0, 0, 1}}
	expectKnown(t, "GPUs whose NVLink is refused", regexp.MustCompile(`\d+`).FindAllString(r.refusedNVLink(), -1), []string{"0", "2"})
	r.env.P2PLevel = "LOC"
	expectKnown(t, "excluded by a level", r.refusedNVLink(), "")
	r.env.P2PLevel, r.env.P2PDisable = "", true
	expectKnown(t, "switched off", r.refusedNVLink(), "")
}
