package capture

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

const lostGPU = "[1.0] NVRM: Xid (PCI:0000:3b:00): 79, pid=1, GPU has fallen off the bus.\n"

// portWithGUID returns the output of ibstat. The GUID 0 identifies nothing.
func portWithGUID(guid int) string {
	return fmt.Sprintf("CA 'mlx5_0'\n Node GUID: 0x%016x\n Port 1:\n  State: Active\n  Physical state: LinkUp\n", guid)
}

func nodesWith(text, id string) (nodes []string) {
	for _, f := range Judge(text, 0) {
		if f.ID == id && f.Verdict != record.Pass {
			nodes = append(nodes, f.Node)
		}
	}
	return nodes
}

// Whatever a loop prints above each node, a fault goes to its own node, and a node without output is named.
func TestLoopWithItsOwnHeadings(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 0))
	outputs := []func(node int) string{
		portWithGUID,
		func(int) string { return portWithGUID(0) },
		func(int) string { return activePort },
		func(node int) string { return fmt.Sprintf("GPU 0: NVIDIA H100 (UUID: GPU-%d)\n", node) },
		func(int) string {
			return "index, name, clocks_throttle_reasons.hw_slowdown\n0, NVIDIA H100, Not Active\n"
		},
	}
	for _, form := range []string{
		"=== NAME ===\nOUT LOG", "=== Checking NAME ===\nOUT LOG", "## NAME: ibstat\nOUT LOG", "--- ibstat on NAME ---\nOUT LOG",
		"=== Checking NAME... ===\n--- Errors ---\n LOG--- Devices ---\nOUT", "=== Checking NAME ===\n=== Checking ports ===\nOUT LOG",
		"=== dmesg of NAME ===\n LOG=== NAME devices ===\nOUT", "*** On NAME ***\n--- before ---\nOUT--- after ---\nOUT LOG",
	} {
		for _, list := range []string{"gpu01 gpu02 gpu03 gpu04", "castor pollux vega rigel", "pod/a1 pod/a2 pod/b1 pod/b2",
			"dgxH100-1 dgxH100-2 dgxH100-3 dgxH100-4", "4090-1 4090-2 4090-3 4090-4"} {
			for _, output := range outputs {
				names, order, text := strings.Fields(list), rng.Perm(4), ""
				faulty, silent := order[0], order[1]
				for i, name := range names {
					out, log := output(i+1), ""
					switch i {
					case faulty:
						log = lostGPU
					case silent:
						out = "command not found\n"
					}
					text += strings.NewReplacer("NAME", name, "OUT", out, " LOG", log).Replace(form)
				}
				failed, unread := nodesWith(text, findingid.GPUXid), nodesWith(text, findingid.Output)
				if !slices.Equal(failed, []string{names[faulty]}) || !slices.Equal(unread, []string{names[silent]}) {
					t.Fatalf("failed %q and unread %q, want %s and %s in\n%s", failed, unread, names[faulty], names[silent], text)
				}
			}
		}
	}
}

func TestWhenRepeatedDevicesAreOtherNodes(t *testing.T) {
	const gpu = "GPU 00000000:18:00.0\n"
	expand := strings.NewReplacer("{", "=== ", "}", " ===\n", "@0", portWithGUID(0), "@1", portWithGUID(1), "@2", portWithGUID(2))
	for _, c := range []struct {
		text, nodes string
		isUnclear   bool
	}{
		{"{Node 1}@0{Node 2}@0", "Node 1,Node 2", false},
		{"{Castor}@1{Pollux}@2", "Castor,Pollux", false},
		{"{castor}@1GPU 0: H100 (UUID: GPU-a)\n{pollux}@1GPU 0: H100 (UUID: GPU-b)\n", "castor,pollux", false},
		{"{castor}@0{n1}@0{pollux}@0", "castor,n1,pollux", false},
		{"{n1 before}@0{n1 after}@0{n2 before}@0{n2 after}@0", "n1,n2", false},
		{"{tools-9bq4z}@0{tools-wzrtk}" + lostGPU, "tools-9bq4z,tools-wzrtk", false},
		{"{castor}@1{pollux}@2{All errors}" + lostGPU, "-,castor,pollux", false},
		{"{GPU01}@0{GPU02}@0", "GPU01,GPU02", false},
		{"{Pre-flight: castor}@0{Pre-flight: pollux}@0", "castor,pollux", false},
		{"{10:00:00}@0{10:05:00}@0", "-", false},
		{"Checking n1\n@1Checking n2\n@2", "-", true},
		{"@1@1", "-", false},
		{"{cold}@1{warm}@1", "-", false},
		{"{before}@1{after}@2", "-", false},
		{"{after reset}@0{after reboot}@0", "-", false},
		{"{GPU 0}@0{GPU 1}@0", "-", false},
		{"{ports}@0{links}\nlink mlx5_0/1 state ACTIVE\n", "-", false},
		{"@0{ecc}" + gpu + " ECC Mode\n{clocks}" + gpu + " Clocks\n", "-", false},
		{"{n1}{cold}@0{warm}@0{n2}{cold}@0{warm}@0", "n1,n2", false},
		{"{start}@0n1:7:8 [0] NCCL INFO Init COMPLETE\n{end}@0", "-", false},
		{"{[1/2] Checking n1}@0{[2/2] Checking n2}@0", "n1,n2", false},
		{"{n1 10:05:01}@0{n2 10:05:02}@0{n1 10:06:01}@0{n2 10:06:02}@0", "n1,n2", false},
		{"{Checking n1}@0{Checking n2}@0{Checking n2}@0", "n1,n2", false},
		{"{Checking n1}@0{Checking n2}ibstat: command not found\n", "-", true},
		{"{Checking mlx5_0}@0{Checking mlx5_1}no such device\n", "-", false},
		{"{Attempt 1}@0{Attempt 2}@0", "-", false},
		{"{Initial state}@0{Final state}@0", "-", true},
		{"{Devices}@1{Devices}@2", "-", true},
		{"{Devices}@0{Ports}@0", "-", true},
		{"==> box <==\n{Devices}@0{Ports}@0", "box", false},
		{"{n1}@1{the other one}@2", "-,n1", true},
		{"{ibstat (n1)}@0{ibstat (n2)}@0", "-", true},
		{"{ibstat -v}@0{ibstat -vv}@0", "-", false},
		{"{n1}{ibstat}@0{ibstat --verbose}@0", "n1", false},
		{"{Checking n1}{ibstat -v}@0{ibstat -vv}@0{Checking n2}{ibstat -v}@0{ibstat -vv}@0", "n1,n2", false},
		{"{ibstat -v on castor}@0{ibstat -v on pollux}@0", "castor,pollux", false},
	} {
		text := expand.Replace(c.text)
		doubted, nodes := nodesWith(text, findingid.RequiredTest), nodesOf(text)
		if nodes != c.nodes || c.isUnclear != (len(doubted) == strings.Count(nodes, ",")+1) {
			t.Errorf("%q: nodes %q, of which %q are unclear; want %q, %t", c.text, nodes, doubted, c.nodes, c.isUnclear)
		}
	}
}
