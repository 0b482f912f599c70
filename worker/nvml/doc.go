// Package nvml queries this machine's GPUs through the NVIDIA Management Library, which it loads at run time. A
// value that the library, the driver or a GPU does not report is listed as absent, never set to 0.
package nvml

import "errors"

// Errors of Open. Each needs a different remedy.
var (
	// ErrNoLibrary means that libnvidia-ml.so.1 was not found, as on any machine without NVIDIA GPUs.
	ErrNoLibrary = errors.New("libnvidia-ml.so.1 is not installed: this machine has no NVIDIA driver, " +
		"or it was not passed to this container (--gpus, NVIDIA_VISIBLE_DEVICES)")
	// ErrNoDriver means that the library is installed, but the kernel module is not loaded.
	ErrNoDriver = errors.New("the nvidia kernel module is not loaded, or its device files are not in this container")
	// ErrMismatch means that the library and the kernel module have different versions.
	ErrMismatch = errors.New("the NVIDIA library and the loaded kernel module have different versions: " +
		"reload the module, or reboot after a driver update")
	// ErrNoCgo means that this build cannot load the library.
	ErrNoCgo = errors.New("this busbw was built without cgo and cannot query the NVIDIA driver")
)
