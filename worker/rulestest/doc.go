// Package rulestest tests that the fakes of the CUDA driver, libibverbs and NCCL notice broken rules, for every
// function that busbw calls.
package rulestest
