// Package node represents a machine as a value: its file system and its GPUs. It also has the helpers that the
// agent, the runner and the checks share. It does not judge.
//
// # A machine is a value
//
// Checks and topology see a Node: an fs.FS at the root of a machine, and its GPUs as plain structs. A copy of
// somebody's /sys, or a test's archive, goes through the same code as the real machine. An agent queries GPU drivers in
// a separate process with a time limit, so a driver that crashes or hangs does not take the agent down.
//
// # One list of GPUs
//
// A [GPUList] gives each GPU a state: usable, hidden from this job, not for computing, or unusable with a reason. The files
// decide first (topo.ListGPUs), and then CUDA. Runners read it with [OpenGPUs], and all other processes with [QueryGPUs].
// NVML only supplies the health of the GPUs: it works without CUDA, and ignores CUDA_VISIBLE_DEVICES.
//
// # Holding the driver
//
// A child process, the [Hold], keeps the driver open. Without persistence mode, the driver shuts a GPU down with its
// last client, and the GPU's error counters restart. Runners and queries are short processes, so the errors of a load
// would be gone before they are read. The child opens every GPU through NVML, which creates no CUDA context. It also
// blocks a GPU reset, so it must not outlast its command: the agent keeps it only while the coordinator's request is
// open, and it exits when its standard input closes. An acceptance and a selftest hold it throughout, a watch during
// each test, and a check between its readings.
package node
