package realtest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/worker/nccl/nccltest"
)

// behavior returns, for each result of a run, whether it failed, or else NCCL's choice.
func (m machine) behavior(line string) (all []string) {
	m.Helper()
	for _, r := range clitest.Results(m.T, m.busbw(line).dir) {
		all = append(all, fmt.Sprint(r.Op, " failed: ", r.Error != "", ", choice: ", choiceOf(r)))
	}
	return all
}

// newFakeMachine is newMachine with the fake NCCL in place of the real one.
func newFakeMachine(t *testing.T, version string, knobs ...string) machine {
	t.Helper()
	fake := newMachine(t, version, knobs...)
	const name = "libnccl.so.2"
	// busbw loads NVML globally, and with it the fake driver, whose names would then replace the fake NCCL's.
	err := errors.Join(os.Remove(fake.path("libnvidia-ml.so.1")), os.Remove(fake.path(name)),
		os.Symlink(filepath.Join(nccltest.Library(t, ".."), name), fake.path(name)))
	if err != nil {
		t.Fatal(err)
	}
	return fake
}

// The other tests of NCCL rely on the fake. Where the settings leave NCCL no choice, the two must agree.
func TestFakeBehavesLikeTheRealOne(t *testing.T) {
	for version, code := range map[string]string{newest: "23203", oldest: "22203"} {
		t.Run(version, func(t *testing.T) {
			genuine, fake := newMachine(t, version), newFakeMachine(t, version, "FAKENCCL_VERSION="+code)
			for _, settings := range []string{
				"NCCL_ALGO=Tree NCCL_PROTO=Simple NCCL_MAX_CTAS=2",
				"NCCL_ALGO=ring NCCL_PROTO=ll128 NCCL_MAX_CTAS=4",
				"NCCL_ALGO=Rings NCCL_PROTO=Simple",
			} {
				line := settings + " run --local 1x2 --scope global --sizes 1M --op all_reduce,broadcast"
				if got, want := fake.behavior(line), genuine.behavior(line); !slices.Equal(got, want) || len(want) != 2 {
					t.Errorf("%s:\nfake %q\nreal %q", settings, got, want)
				}
			}
		})
	}
}
