package tcp

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"busbw/collectives/host"
	"busbw/collectives/transport"
)

// overNetwork makes the links treat their peers as other machines.
func overNetwork(links []*Link) {
	for _, l := range links {
		for _, p := range l.peers {
			if p != nil {
				p.local = false
			}
		}
	}
}

// sendAndOverwrite posts all spans, and clears each as soon as the link allows it.
func sendAndOverwrite(l *Link, peer int, sizes []int) error {
	var spans [][]byte
	for i, n := range sizes {
		spans = append(spans, pattern(l.rank, i, n))
		if err := l.Send(peer, spans[i]); err != nil {
			return err
		}
	}
	for i, span := range spans {
		if err := l.WaitSent(peer, uint64(i+1)); err != nil {
			return err
		}
		clear(span)
	}
	return nil
}

// recvSlowly receives and checks the spans of sendAndOverwrite, each after a delay.
func recvSlowly(l *Link, peer int, sizes []int) (wrong error) {
	for i, n := range sizes {
		time.Sleep(20 * time.Millisecond)
		got := make([]byte, n)
		if err := l.Recv(peer, got); err != nil {
			return err
		}
		if !bytes.Equal(got, pattern(peer, i, n)) {
			wrong = errors.Join(wrong, fmt.Errorf("span %d of %d bytes is wrong", i, n))
		}
	}
	return wrong
}

func TestSlowReaderGetsWhatWasSent(t *testing.T) {
	mixed := []int{2 * minLargePart, 8, minLargePart, minLargePart - 1, 2*minLargePart + 1, 0, maxBurst + 4097, 40 << 10}
	for name, c := range map[string]struct {
		cfg     Config
		network bool
		sizes   []int
	}{
		"plain":         {sizes: mixed},
		"small buffers": {cfg: Config{SndBuf: 64 << 10}, sizes: mixed},
		"striped":       {cfg: Config{Sockets: 2}, sizes: mixed},
		"helper":        {cfg: Config{Sockets: 2, Threads: 2}, sizes: mixed},
		"network":       {network: true, sizes: []int{minCopiedTail + minLargePart + 5, maxBurst, 8}},
	} {
		for from := range 2 {
			t.Run(fmt.Sprintf("%s/from rank %d", name, from), func(t *testing.T) {
				t.Parallel()
				links, _ := newMesh(t, 2, c.cfg)
				if c.network {
					overNetwork(links)
				}
				runBoth(t, func() error { return sendAndOverwrite(links[from], 1-from, c.sizes) },
					func() error { return recvSlowly(links[1-from], from, c.sizes) })
			})
		}
	}
}

// needPipe skips the test if this machine does not let the link splice.
func needPipe(t testing.TB, l *Link) {
	t.Helper()
	if !l.pipe.availableTo(-1) {
		t.Skip("the pipe or its size is refused")
	}
}

// A rank that only sends copies its shorter parts, until it receives a large one.
func TestOneWaySenderCopies(t *testing.T) {
	links, _ := newMesh(t, 2, Config{})
	needPipe(t, links[0])
	s := links[0].peers[1].lane(lowerLane)[0]
	send := func(from, parts int) {
		sent, got := make([]byte, minLargePart), make([]byte, minLargePart)
		for range parts {
			if err := transfer([]*Link{links[from], links[1-from]}, sent, got); err != nil {
				t.Fatal(err)
			}
		}
	}
	expect := func(when string, ofShorter int) {
		t.Helper()
		if shorter, long := s.bytesToSplice(1<<20), s.bytesToSplice(4<<20); shorter != ofShorter || long != 4<<20 {
			t.Errorf("%s: it splices %d bytes of 1 MiB, and %d of 4 MiB", when, shorter, long)
		}
	}
	send(0, oneWayParts-1)
	expect("after a few parts", 1<<20)
	send(0, 2)
	expect("after many", 0)
	send(1, 1)
	expect("after receiving", 1<<20)
}

// Over a network, at least a send buffer of copied bytes follows the spliced ones.
func TestBytesToSplice(t *testing.T) {
	links, _ := newMesh(t, 2, Config{})
	needPipe(t, links[0])
	s := links[0].peers[1].lane(lowerLane)[0]
	if got := s.bytesToSplice(minLargePart); got != minLargePart {
		t.Errorf("on one machine: %d of %d bytes", got, minLargePart)
	}
	if !links[1].peers[0].isLarge(minLargePart) {
		t.Error("the accepting rank does not know that its peer is local")
	}
	overNetwork(links)
	if p := s.peer; p.isLarge(4<<20+minLargePart-1) || !p.isLarge(4<<20+minLargePart) {
		t.Error("over a network, a part is large if it exceeds 4 MiB by minLargePart")
	}
	for _, buffer := range []int{64 << 10, 8 << 20} {
		// Only root can exceed net.core.wmem_max. Others test a small buffer twice.
		_ = syscall.SetsockoptInt(s.fd, syscall.SOL_SOCKET, syscall.SO_SNDBUF, buffer)
		_ = syscall.SetsockoptInt(s.fd, syscall.SOL_SOCKET, syscall.SO_SNDBUFFORCE, buffer)
		tail, err := syscall.GetsockoptInt(s.fd, syscall.SOL_SOCKET, syscall.SO_SNDBUF)
		if err != nil {
			t.Fatal(err)
		}
		tail = max(tail, 4<<20)
		for n, want := range map[int]int{512 << 10: 0, tail + minLargePart - 1: 0, tail + minLargePart: minLargePart, 64 << 20: 64<<20 - tail} {
			if got := s.bytesToSplice(n); got != want {
				t.Errorf("a tail of %d bytes: %d of %d bytes are spliced, expected %d", tail, got, n, want)
			}
		}
	}
}

// refuse makes a system call fail on this thread, as a sandbox does. The thread exits with the goroutine.
func refuse(t *testing.T, call uint32, errno syscall.Errno) {
	t.Helper()
	runtime.LockOSThread()
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the call
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: call, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(errno)},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		t.Skipf("no seccomp: %v", err)
	}
	if _, _, errno := syscall.RawSyscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, 0, uintptr(unsafe.Pointer(&program))); errno != 0 {
		t.Skipf("no seccomp: %v", errno)
	}
}

func TestCopiesIfSplicingIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		call  uint32
		errno syscall.Errno
	}{
		"no descriptors":      {unix.SYS_PIPE2, syscall.EMFILE},
		"no pages for pipes":  {unix.SYS_FCNTL, syscall.EPERM},
		"vmsplice is denied":  {unix.SYS_VMSPLICE, syscall.EPERM},
		"memory of a driver":  {unix.SYS_VMSPLICE, syscall.EFAULT},
		"splice is denied":    {unix.SYS_SPLICE, syscall.EPERM},
		"splice is not known": {unix.SYS_SPLICE, syscall.ENOSYS},
	} {
		t.Run(name, func(t *testing.T) {
			links, _ := newMesh(t, 2, Config{})
			refuse(t, c.call, c.errno)
			sizes := []int{maxBurst + minLargePart, minLargePart}
			runBoth(t, func() error { return sendAndOverwrite(links[0], 1, sizes) }, func() error { return recvSlowly(links[1], 0, sizes) })
			if p := links[0].pipe; !p.refused || p.isOpen {
				t.Errorf("the pipe is %+v, expected it refused and closed", p)
			}
		})
	}
}

// The bytes for a peer that does not read stay in the pipe. They neither delay nor reach another peer.
func TestPeersShareThePipe(t *testing.T) {
	links, _ := newMesh(t, 3, Config{SndBuf: 64 << 10})
	needPipe(t, links[0])
	sizes := []int{2 * maxBurst}
	late := pattern(0, 7, sizes[0])
	if err := links[0].Send(1, late); err != nil {
		t.Fatal(err)
	}
	runBoth(t, func() error { return sendAndOverwrite(links[0], 2, sizes) }, func() error { return recvSlowly(links[2], 0, sizes) })
	got := make([]byte, len(late))
	runBoth(t, func() error { return links[0].WaitSent(1, 1) }, func() error { return links[1].Recv(0, got) })
	if !bytes.Equal(got, late) {
		t.Error("the late reader's span is wrong")
	}
	links[0].Close()
	if links[0].pipe.isOpen {
		t.Error("the pipe is open after Close")
	}
}

// Splicing to a closed connection raises SIGPIPE, which must not end the process.
func TestSpliceToAClosedPeer(t *testing.T) {
	links, _ := newMesh(t, 2, Config{})
	links[1].Close()
	s, span := links[0].peers[1].lane(lowerLane)[0], make([]byte, 64)
	err := within(t, 30*time.Second, func() error {
		for {
			if _, errno := s.pipe.send(s.fd, span); errno == syscall.EPIPE {
				return s.ioError(errno)
			}
		}
	})
	if !errors.Is(err, transport.ErrPeerClosed) {
		t.Errorf("got %v, expected that the peer closed the connection", err)
	}
}

func TestHeaderBeyondThePart(t *testing.T) {
	links, _ := newMesh(t, 2, Config{})
	var header [headerBytes]byte
	binary.LittleEndian.PutUint64(header[:], minLargePart+1)
	if _, errno := sendSome(links[0].peers[1].lane(lowerLane)[0].fd, header[:], 0); errno != 0 {
		t.Fatal(errno)
	}
	err := within(t, 30*time.Second, func() error { return links[1].Recv(0, make([]byte, minLargePart)) })
	if err == nil || !strings.Contains(err.Error(), fmt.Sprint(minLargePart+1)) {
		t.Errorf("got %v, expected an error with the announced size", err)
	}
}

// Accepted connections inherit the listener's congestion control, so they never start with one that paces.
func TestLoopbackStartsWithReno(t *testing.T) {
	raw, err := listen(t, 1, []int{0}, Config{}).ln.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	algorithm := ""
	if err := raw.Control(func(fd uintptr) {
		algorithm, err = unix.GetsockoptString(int(fd), unix.IPPROTO_TCP, unix.TCP_CONGESTION)
	}); err != nil {
		t.Fatal(err)
	}
	if algorithm != "reno" {
		t.Errorf("the listener uses %q (%v)", algorithm, err)
	}
}

// transfer moves a span from the first link to the second on one thread, with the calls of a rank that has a GPU.
func transfer(links []*Link, from, to []byte) error {
	sender, receiver := links[0], links[1]
	err := sender.Send(receiver.rank, from)
	for received, sent := false, uint64(0); err == nil && (!received || sent < sender.peers[receiver.rank].spans); {
		if !received {
			received, err = receiver.TryRecv(sender.rank, to)
		}
		if err = errors.Join(err, sender.Poll()); err == nil {
			sent, err = sender.Sent(receiver.rank)
		}
	}
	return err
}

func TestSplicingAllocatesNothing(t *testing.T) {
	links, _ := newMesh(t, 2, Config{})
	from, to := pattern(0, 0, 2*maxBurst), make([]byte, 2*maxBurst)
	allocations := testing.AllocsPerRun(10, func() {
		if err := transfer(links, from, to); err != nil {
			t.Fatal(err)
		}
	})
	if allocations != 0 || !bytes.Equal(from, to) {
		t.Errorf("%v allocations per span; data equal: %t", allocations, bytes.Equal(from, to))
	}
}

// BenchmarkSplice reports the CPU time of both ends of a transfer, copied and spliced in turn. One thread drives both
// ends, so it does not wait, and other load matters little.
func BenchmarkSplice(b *testing.B) {
	for _, huge := range []bool{false, true} {
		for _, size := range []int64{512 << 10, 1 << 20, 8 << 20, 64 << 20} {
			b.Run(fmt.Sprintf("huge=%t/%dKiB", huge, size>>10), func(b *testing.B) { benchmarkSplice(b, size, huge) })
		}
	}
}

func benchmarkSplice(b *testing.B, size int64, huge bool) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	mem, err := host.AllocData(max(2*size, 2<<20), huge)
	if err != nil {
		b.Fatal(err)
	}
	defer mem.Free()
	copying, _ := newMesh(b, 2, Config{})
	splicing, _ := newMesh(b, 2, Config{})
	copying[0].pipe.close()
	needPipe(b, splicing[0])
	cpuTime := func(links []*Link) float64 {
		var before, after unix.Timespec
		err := errors.Join(unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &before),
			transfer(links, mem.Span(0, size), mem.Span(size, size)), unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &after))
		if err != nil {
			b.Fatal(err)
		}
		return float64(after.Nano() - before.Nano())
	}
	var copied, spliced float64
	for b.Loop() {
		copied += cpuTime(copying)
		splicing[0].pipe.sentInARow = 0 // as if it also received
		spliced += cpuTime(splicing)
	}
	b.ReportMetric(spliced/float64(b.N), "spliced-cpu-ns/op")
	b.ReportMetric(copied/spliced, "copied/spliced")
}
