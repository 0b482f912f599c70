package host

import (
	"bytes"
	"testing"
	"unsafe"
)

func TestHostBuffer(t *testing.T) {
	b, err := Alloc(10000, true)
	if err != nil {
		t.Fatal(err)
	}
	defer b.Free()
	s := b.Span(4096, 100)
	if len(s) != 100 || cap(s) != 100 || uintptr(unsafe.Pointer(&s[0]))%4096 != 0 {
		t.Errorf("span of %d, capacity %d at %p", len(s), cap(s), &s[0])
	}
	if e, err := Alloc(0, false); err != nil || e.Span(0, 0) != nil {
		t.Errorf("no bytes: %v, %v", e, err)
	}
	if _, err := Alloc(-1, false); err == nil {
		t.Error("negative size accepted")
	}
}

// AllocData leaves no zero byte, and Alloc leaves only zeros.
func TestAllocData(t *testing.T) {
	const size = 3*4096 + 5
	for want, alloc := range map[int]func(int64, bool) (*Buffer, error){0: AllocData, size: Alloc} {
		b, err := alloc(size, false)
		if err != nil {
			t.Fatal(err)
		}
		if zeros := bytes.Count(b.Span(0, size), []byte{0}); zeros != want {
			t.Errorf("%d zeros, want %d", zeros, want)
		}
		b.Free()
	}
}
