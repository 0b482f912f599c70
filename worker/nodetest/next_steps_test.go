package nodetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/worker/gpu/gputest"
)

// newModelledUser returns a user whose machine has the rates and the memory of a real one. The model has no NCCL.
func newModelledUser(t *testing.T, p *Platform) user {
	program, err := buildModelled()
	if err != nil {
		t.Fatal(err)
	}
	m, dir := New(p, 1), t.TempDir()
	m.WithoutNCCL, m.Net = true, t.TempDir()
	m.SetAvailableMemory(plentyMiB)
	m.CUDA = append(m.CUDA, fmt.Sprint("FAKECUDA_MEM=", m.GPU.MiB))
	gputest.Watch(t, dir+"/lib")
	if err := m.Write(dir, program); err != nil {
		t.Fatal(err)
	}
	return user{t, m, dir, program}
}

// followToAnEnd is follow for steps that may miss a limit or lack a library. None may be a wrong use. acceptFlags save time.
func (u user) followToAnEnd(line, acceptFlags string) {
	u.Helper()
	u.followWith(line, func(line string) string {
		if strings.Contains(line, "busbw accept") {
			return u.enter(strings.Replace(line, "busbw accept", "busbw accept --watch 0 "+acceptFlags, 1), 0, 1, 3)
		}
		return u.enter(shortened(line), 0, 1, 3)
	})
}

// On one node of each large platform, no next step leads back to itself. The first commands of small machines have their own test.
func TestNextStepsEndOnLargePlatforms(t *testing.T) {
	requireAllPlatforms(t)
	for _, p := range slices.Concat(Platforms(), FieldPlatforms()) {
		t.Run(p.Name+"/without NCCL", func(t *testing.T) {
			t.Parallel()
			u := newModelledUser(t, p)
			for _, line := range []string{"busbw check", "busbw accept", "busbw run"} {
				u.followToAnEnd(line, "--time 5ms --bytes 16M")
			}
		})
		t.Run(p.Name+"/with NCCL", func(t *testing.T) {
			t.Parallel()
			u := newUser(t, smallMachine(p.Name, 1, "FAKECUDA_MEM=4")) // the fake NCCL moves its data, and steps ask for 8 GiB
			for _, line := range []string{"busbw run --engine nccl", "busbw sweep --env NCCL_ALGO=Tree"} {
				u.followToAnEnd(line, "--time 2ms --bytes 64K")
			}
		})
	}
}
