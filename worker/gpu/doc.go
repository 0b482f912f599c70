// Package gpu runs collectives in the memory of NVIDIA GPUs. It wraps the CUDA driver's devices, memory, streams
// and kernels. The driver is loaded at run time, so neither a build nor a machine without GPUs needs CUDA. GPU
// inventory and health come from worker/nvml.
//
// This package is not API.
package gpu
