package record

// Values of Result.Layout: how the NCCL ranks of a node are run.
const (
	Processes = "processes" // one for each GPU, as in training jobs
	Threads   = "threads"   // of one process, as with -t 8 in nccl-tests

	// SharedThreads is only in imports: a thread launches on several GPUs in turn, as with -g 8 in nccl-tests.
	SharedThreads = "shared threads"
)

// Layouts returns the values of Result.Layout that busbw can run.
func Layouts() []string { return []string{Processes, Threads} }
