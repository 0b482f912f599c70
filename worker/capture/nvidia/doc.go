// Package nvidia checks saved output of nvidia-smi and dcgmi: GPUs, their memory, NVLinks, NVSwitches and topology.
package nvidia
