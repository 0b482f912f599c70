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

// RankLayout returns the Layout of a measurement on NCCL or of a log that shows one, and "" for any other result. Releases
// that recorded none had threads.
func (r *Result) RankLayout() string {
	if r.Layout == "" && r.OnNCCL() && !r.IsImported() && !r.IsPrediction() {
		return Threads
	}
	return r.Layout
}
