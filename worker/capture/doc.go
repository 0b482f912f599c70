// Package capture checks the saved output of other programs (ibstat, lspci, nvidia-smi, kernel logs, NCCL logs and
// others) with the rules that also apply to a live machine. It implements busbw check --from.
//
// Package section splits a text by node. Packages ib, nvidia, pci and logs each parse one family of tools. The parsers
// are lenient, because pasted output is often trimmed, concatenated, reindented or interleaved with notes. A rule that
// also applies to a live machine belongs in worker/judge.
//
// This package is not API.
package capture
