package bench

import (
	"testing"

	"busbw/coordinator/launch"
)

func TestRoomIsThatOfTheSmallestGPU(t *testing.T) {
	const small, large = 16 << 30, 24 << 30
	for name, c := range map[string]struct {
		ids    []string
		memory []int64
		want   GPURoom
	}{
		"small first":  {[]string{"a", "b"}, []int64{small, large}, GPURoom{Total: small, Buffers: launch.RoomForBuffers(small)}},
		"small last":   {[]string{"a", "b"}, []int64{large, small}, GPURoom{Total: small, Buffers: launch.RoomForBuffers(small)}},
		"a shared GPU": {[]string{"a", "a"}, []int64{large, large}, GPURoom{Total: large, Buffers: launch.RoomForBuffers(large) / 2}},
	} {
		b := newTestBench(2)
		b.req.Memory = MemoryGPU
		gpus := launch.GPUs{Own: c.ids, IDs: c.ids, Memory: c.memory, Islands: []int{0, 0}}
		got, err := b.FindGPURoom(t.Context(), &cannedReplies{replies: []launch.OpenReply{{GPUs: gpus}}}, b.req)
		if err != nil || got != c.want {
			t.Errorf("%s: %+v, error %v; expected %+v", name, got, err, c.want)
		}
	}
}
