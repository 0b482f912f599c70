package nodetest

import (
	"fmt"
	"strconv"
	"strings"
)

// gpuRates are a GPU's rates in the timing model, in GB/s per direction. Zero stands for the H100's rate in
// worker/gpu/testdata/model_constants.h. They come from the hardware, never from a profile's limits.
type gpuRates struct {
	nvlink float64
	host   float64 // the link towards the CPU
	memory float64 // reads plus writes
}

// pcie4GBps is published (NVIDIA/nvbandwidth, README.md): an A100 copies 26.0 GB/s from the host on PCIe 4 x16.
// Assumption: every such link carries as much in each direction.
const pcie4GBps = 26.0

// pcie3GBps is an assumption: half the PCIe 4 rate.
const pcie3GBps = pcie4GBps / 2

// pcie6GBps is an assumption: twice the PCIe 5 rate in model_constants.h.
const pcie6GBps = 110.0

// memoryShare is an assumption, as for the H100: the part of the data sheet's memory bandwidth that a copy reaches.
const memoryShare = 0.8

// modelledGPUs returns the rates by product. MLE is stas00/ml-engineering, network/README.md.
func modelledGPUs() map[string]gpuRates {
	return map[string]gpuRates{
		// Published (NVIDIA/nvbandwidth, README.md): 276 GB/s between GPUs.
		dgxA100.GPU.Product: {nvlink: 276, host: pcie4GBps, memory: memoryShare * 2039},
		h100.Product:        {},
		// Published (MLE): 396.4 GB/s between GPUs. The H100's PCIe rate was measured on an H200.
		hgxH200.GPU.Product: {nvlink: 396.4, memory: memoryShare * 4800},
		// Assumption: the same NVLink rate as the GB200, and the same PCIe rate as the H100.
		hgxB200.GPU.Product: {nvlink: 746, memory: memoryShare * 8000},
		// Published (MLE): 746 GB/s between GPUs. Assumption: NVLink-C2C carries 80 % of 450 GB/s per direction, which
		// two GPUs divide.
		gb200.GPU.Product: {nvlink: 746, host: 180, memory: memoryShare * 8000},
		// Published (NVIDIA/nvbandwidth#23): its slower direction reaches 65 % of the 450 GB/s of NVLink-C2C.
		gh200Product: {host: 0.65 * 450, memory: memoryShare * 4000},
		// Assumption: as on their predecessors, except for the B300's PCIe 6.
		b300Product:  {nvlink: 746, host: pcie6GBps, memory: memoryShare * 8000},
		gb300Product: {nvlink: 746, host: 180, memory: memoryShare * 8000},
		// Assumption: peer copies over PCIe are as fast as those from the host.
		l40s.GPU.Product: {host: pcie4GBps, memory: memoryShare * 864},
		a40Product:       {host: pcie4GBps, memory: memoryShare * 696},
		v100Product:      {host: pcie3GBps, memory: memoryShare * 900},
		rtx4080Product:   {host: pcie4GBps, memory: memoryShare * 717},
		laptopProduct:    {host: pcie4GBps, memory: memoryShare * 256},
	}
}

// roceHeaderBytes is what RoCE v2 adds to a packet: preamble and gap 20, Ethernet 18, IPv4 20, UDP 8, BTH 12, ICRC 4.
const roceHeaderBytes = 82

// A part is a kind of link in the timing model.
type part string

// The parts. GPUs, NICs and slots are numbered in the order of Platform.Slots.
const (
	partNVLink part = "nvlink"
	partMemory part = "memory"
	partGPU    part = "gpu"    // its link towards the CPU
	partNIC    part = "nic"    // its PCIe link
	partPort   part = "port"   // of a NIC
	partUplink part = "uplink" // of a slot
)

// addModel describes the machine to the timing model. testdata/model/config.c parses the lines.
func (m *Machine) addModel() {
	add := func(format string, args ...any) { m.model = append(m.model, fmt.Sprintf(format, args...)) }
	rate := func(p part, index int, gbps float64) {
		if gbps != 0 {
			add("rate %s %d %g", p, index, gbps)
		}
	}
	pcie := map[int]float64{3: pcie3GBps, 4: pcie4GBps, 6: pcie6GBps} // by generation
	rates := modelledGPUs()[m.GPU.Product]
	if m.GPU.Links == 0 {
		add("no-nvlink")
	}
	gpu, nic := 0, 0
	for slot, s := range m.Slots {
		if len(s.GPUs) > 0 {
			rate(partUplink, slot, rates.host)
		} else {
			rate(partUplink, slot, pcie[s.NICs[0].Gen]*float64(s.NICs[0].Lanes)/16) // the ports of a card share it
		}
		for range s.GPUs {
			add("gpu %d %d", gpu, slot)
			rate(partNVLink, gpu, rates.nvlink)
			rate(partMemory, gpu, rates.memory)
			rate(partGPU, gpu, rates.host)
			gpu++
		}
		for _, n := range s.NICs {
			add("nic %d %d %s", nic, slot, n.Name)
			if n.Ethernet {
				add("header %d %d", nic, roceHeaderBytes)
			}
			gbits, _ := strconv.ParseFloat(strings.Fields(n.Rate)[0], 64) // every Card's rate starts with a number
			switch n.Card {                                               // the model has one link for all members or planes
			case bonded200:
				gbits *= 2
			case planes200:
				gbits *= 4
			}
			rate(partPort, nic, gbits/8)
			rate(partNIC, nic, pcie[n.Gen])
			m.scale(partNIC, nic, float64(n.Lanes)/16)
			nic++
		}
	}
}

// scale multiplies the modelled rate of a link, in both directions.
func (m *Machine) scale(p part, index int, factor float64) {
	m.model = append(m.model, fmt.Sprintf("scale %s %d %g", p, index, factor))
}
