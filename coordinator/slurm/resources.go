package slurm

import (
	"fmt"
	"strings"

	"busbw/reports/base/textfmt"
)

// Resources are the CPUs and GPUs of a node, or those that a task may use.
type Resources struct{ CPUs, GPUs int }

// Shortfalls returns a warning for each resource of which a task may use less than its node has. Each names the flag
// that requests all of it.
func Shortfalls(task, node Resources) (out []string) {
	if task.GPUs < node.GPUs {
		out = append(out, fmt.Sprintf("this Slurm step may use %d of the node's %s: request them with --gpus-per-node=%d",
			task.GPUs, textfmt.Count(node.GPUs, "GPU"), node.GPUs))
	}
	if task.CPUs < node.CPUs {
		out = append(out, fmt.Sprintf("this Slurm step may use %d of the node's %s, which can lower the results: "+
			"request them with --cpus-per-task=%d, or run srun --cpu-bind=none in salloc --exclusive",
			task.CPUs, textfmt.Count(node.CPUs, "CPU"), node.CPUs))
	}
	return out
}

// On returns the step with further nodes.
func (s Step) On(nodes []string) Step {
	if all := textfmt.AppendUnique(s.Nodes(), nodes...); len(all) > len(s.Nodes()) {
		s.nodeList = textfmt.HostlistArgument(all)
	}
	return s
}

// Srun returns the command that starts another step with the same nodes and resources. It works inside the job's
// allocation and after its end.
func (s Step) Srun() string {
	words := []string{"srun"}
	if s.partition != "" {
		words = append(words, "--partition="+textfmt.ShellQuote(s.partition))
	}
	words = append(words, "--nodelist="+textfmt.ShellQuote(s.nodeList), "--ntasks-per-node=1")
	if s.Granted.CPUs > 0 {
		words = append(words, fmt.Sprintf("--cpus-per-task=%d", s.Granted.CPUs))
	}
	if s.Granted.GPUs > 0 {
		words = append(words, fmt.Sprintf("--gpus-per-node=%d", s.Granted.GPUs))
	}
	return strings.Join(append(words, "--mem=0", "--propagate=NONE"), " ")
}
