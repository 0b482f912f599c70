//go:build linux && cgo

package gputest

// #cgo LDFLAGS: -ldl
// #include <dlfcn.h>
// #include <stdlib.h>
// static long counter(const char *library, const char *name) {
//   return __atomic_load_n((long *)dlsym(dlopen(library, RTLD_NOW), name), __ATOMIC_RELAXED);
// }
import "C"

import "unsafe"

// Counter returns a counter that a fake library exports.
func Counter(library, name string) int {
	l, n := C.CString(library), C.CString(name)
	defer C.free(unsafe.Pointer(l))
	defer C.free(unsafe.Pointer(n))
	return int(C.counter(l, n))
}

// Waits returns how often this process has waited for a whole stream of the fake driver: by synchronizing it, or by
// querying it until it was idle.
func Waits() int { return Counter("libcuda.so.1", "fake_waits") }
