package hardware

import (
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/hardware/findingid"
)

// CUDAError is an error code of CUDA, as busbw explains it in its own runs and in logs.
type CUDAError struct {
	Code       int
	ID         string // of its finding
	What       string
	IsHardware bool // no process survives it
	IsVague    bool // other programs print its text too, and the failed call may say more

	text   string   // a part of what cudaGetErrorString returns
	names  []string // in the driver's API, and other spellings
	remedy string
}

// CUDANotReady is the code with which CUDA does not start before the NVSwitch fabric is up.
const CUDANotReady = 802

// cudaErrors gives the id of a node's own fault only to an error of its hardware and to a missing GPU.
var cudaErrors = []CUDAError{
	{Code: 214, ID: findingid.GPUMemory, IsHardware: true,
		text: "uncorrectable ECC error encountered", names: []string{"CUDA_ERROR_ECC_UNCORRECTABLE", "cudaErrorECCUncorrectable"},
		What:   "a GPU's memory had an uncorrectable ECC error",
		remedy: "find the GPU with busbw check on that rank's node, and reset it; replace it if the error recurs"},
	{Code: 220, ID: findingid.TestFailure, IsHardware: true, // its id blames no node: the peers in a rack report it too
		text:   "uncorrectable NVLink error detected",
		names:  []string{"CUDA_ERROR_NVLINK_UNCORRECTABLE", "cudaErrorNvlinkUncorrectable", "over nvlink or a hardware error"},
		What:   "an access over NVLink failed, on this GPU or on a peer",
		remedy: "run busbw check on all nodes of the job; the earliest Xid in their kernel logs names the GPU"},
	{Code: 100, ID: findingid.GPUCount, text: "no CUDA-capable device",
		What:   "a rank found no GPU: the node shows 0 GPUs",
		remedy: "run nvidia-smi on that node; check the driver, the container's GPU access (--gpus) and CUDA_VISIBLE_DEVICES"},
	{Code: 101, ID: findingid.GPUCount, text: "invalid device ordinal",
		What:   "a rank requested a GPU that does not exist: the node has more ranks than GPUs",
		remedy: "check the placement of ranks (slots, hosts, ranks per node); the GPU is not at fault"},
	{Code: 34, ID: findingid.SoftwareVersion, text: "CUDA driver is a stub library",
		What:   "libcuda is the toolkit's stub library",
		remedy: "remove the stubs directory from LD_LIBRARY_PATH"},
	{Code: 35, ID: findingid.SoftwareVersion, text: "CUDA driver version is insufficient",
		What:   "the GPU driver is older than the CUDA libraries",
		remedy: "reboot after a driver update, or use a CUDA version that the driver supports"},
	{Code: 803, ID: findingid.SoftwareVersion, text: "unsupported display driver / cuda driver combination",
		What:   "libcuda and the kernel module are of different versions",
		remedy: "reboot after a driver update, or remove a container's cuda-compat libraries from the library path"},
	{Code: 804, ID: findingid.SoftwareVersion, text: "forward compatibility was attempted",
		What:   "this GPU does not support the cuda-compat libraries",
		remedy: "remove cuda-compat from the library path, or reboot after a driver update"},
	{Code: 221, ID: findingid.LaunchProgram, text: "PTX JIT compiler library not found",
		What:   "libnvidia-ptxjitcompiler.so.1, which comes with the driver, is missing",
		remedy: "install it, or start the container with NVIDIA_DRIVER_CAPABILITIES=compute,utility"},
	{Code: 223, ID: findingid.TestFailure, text: "PTX JIT compilation was disabled",
		What:   "the kernels are PTX, which the driver may not compile",
		remedy: "unset CUDA_DISABLE_PTX_JIT"},
	{Code: 46, ID: findingid.GPUProcesses, text: "busy or unavailable", IsVague: true,
		What:   "another process holds the GPU exclusively",
		remedy: "stop that process, or leave exclusive mode (nvidia-smi -q -d COMPUTE shows it)"},
	{Code: 711, ID: findingid.TestFailure, text: "peer mapping resources exhausted",
		What:   "a GPU without NVSwitch supports 8 peers",
		remedy: "use fewer ranks, or exclude distant GPUs with NCCL_P2P_LEVEL"},
	{Code: 719, ID: findingid.TestFailure, text: "unspecified launch failure",
		What:   "a kernel failed on the GPU",
		remedy: "look for an Xid message of that GPU in the kernel log"},
	{Code: CUDANotReady, ID: findingid.GPUFabric,
		text: "system not yet initialized", names: []string{"CUDA_ERROR_SYSTEM_NOT_READY", "rror 802"},
		What: "the NVSwitch fabric is not initialized"},
	{Code: 2, ID: findingid.RankMemory, text: "out of memory", names: []string{"CUDA_ERROR_OUT_OF_MEMORY"}, IsVague: true,
		What:   "a GPU ran out of memory",
		remedy: "lower the largest size (-e), unless another process holds the memory (nvidia-smi shows it)"},
	{Code: 3, ID: findingid.TestFailure, text: "initialization error", IsVague: true,
		What:   "the GPU driver is not usable",
		remedy: "check that the nvidia kernel module is loaded, and that a container has /dev/nvidia*"},
	{Code: 999, ID: findingid.TestFailure, text: "unknown error", IsVague: true,
		What:   "the GPU driver failed without a reason",
		remedy: "read the kernel log, and if CUDA does not start, load nvidia-uvm (nvidia-modprobe -u -c 0) or reload it after a suspend"},
}

// Remedy says what to do about the error on a model of GPU, which may be unknown.
func (e CUDAError) Remedy(g GPU) string {
	if e.Code == CUDANotReady {
		return g.FabricRemedy()
	}
	return e.remedy
}

// CUDAErrorOf looks up a code.
func CUDAErrorOf(code int) (e CUDAError, ok bool) {
	if i := slices.IndexFunc(cudaErrors, func(e CUDAError) bool { return e.Code == code }); i >= 0 {
		return cudaErrors[i], true
	}
	return e, false
}

// namesCUDA matches what precedes the text of an error: "CUDA ", "Cuda failure 2 '" or "CUDA-capable devices are ".
var namesCUDA = lazyregexp.New(`(?i)\b(?:cuda|hip)(?: $| failure\b| error\b|-capable)`)

var mayHaveCUDAError = lazyregexp.AnyWord(cudaErrorWords()...)

func cudaErrorWords() (words []string) {
	for _, e := range cudaErrors {
		words = append(append(words, e.text), e.names...)
	}
	return words
}

// CUDAErrorIn returns the error that a line reports, whichever program printed it.
func CUDAErrorIn(line string) (e CUDAError, ok bool) {
	if !mayHaveCUDAError(line) {
		return e, false
	}
	for i := range cudaErrors {
		e := &cudaErrors[i]
		before, _, hasText := strings.Cut(line, e.text)
		hasName := slices.ContainsFunc(e.names, func(name string) bool { return strings.Contains(line, name) })
		if hasName || hasText && (!e.IsVague || namesCUDA.MatchString(before)) {
			return *e, true
		}
	}
	return e, false
}
