package runner

import (
	"errors"
	"fmt"
	"os"

	"busbw/worker/nccl/tuner"
)

// useTuner makes NCCL apply a job's rules with this node's own plugin.
func (r *runner) useTuner() (err error) {
	plugin, ok := tuner.Installed()
	if !ok {
		return fmt.Errorf("%s was not installed with this busbw", tuner.Library)
	}
	if r.nccl.tuner, err = memoryFile("nccl-tuner"); err != nil {
		return fmt.Errorf("tuner file: %w", err)
	}
	_, err = r.nccl.tuner.WriteString(r.spec.Tuner)
	path := fmt.Sprintf("/proc/self/fd/%d", r.nccl.tuner.Fd())
	return errors.Join(err, os.Setenv("NCCL_TUNER_PLUGIN", plugin), os.Setenv("NCCL_TUNER_CONFIG_FILE", path))
}
