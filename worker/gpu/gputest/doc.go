// Package gputest runs tests on a fake CUDA driver, which it builds from worker/gpu/testdata/fakecuda.
//
// The fake enforces CUDA's documented rules, and its streams are lazy. Kernels run in a PTX interpreter or as a build for the host.
// So the tests show nothing about a real driver's compiler, memory ordering, stream capture, peer access or speed.
package gputest
