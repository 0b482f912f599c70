// Package ptxvm runs the subset of PTX that clang emits for busbw's kernels, for
// tests on machines without a GPU (PTX ISA manual, NVIDIA). It is strict: an
// unknown instruction, an undeclared or mistyped register, a missing label, and
// an access that is misaligned or outside every buffer are errors.
package ptxvm
