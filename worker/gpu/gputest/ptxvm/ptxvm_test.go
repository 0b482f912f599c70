package ptxvm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"busbw/collectives/reduce"
	"busbw/worker/gpu/gputest"
)

const maxInstructions = 1 << 24 // instruction limit of a launch

func load(t testing.TB, sm int) (string, *Module) {
	t.Helper()
	b, err := os.ReadFile(fmt.Sprintf("../../kernels/sm_%d.ptx", sm))
	if err != nil {
		t.Fatal(err)
	}
	m, err := Parse(string(b))
	if err != nil {
		t.Fatal(err)
	}
	if want := fmt.Sprintf("sm_%d", sm); m.Target != want {
		t.Fatalf("target %s, want %s", m.Target, want)
	}
	return string(b), m
}

// pass is struct pass of kernels.h.
func pass(dst, src []uint64, bytes, ranks int) []byte {
	p := binary.LittleEndian.AppendUint64(nil, uint64(bytes))
	for _, n := range []int{len(src), len(dst), ranks, 0} {
		p = binary.LittleEndian.AppendUint32(p, uint32(n))
	}
	for _, list := range [][]uint64{dst, src} {
		for i := range 16 {
			a := uint64(0)
			if i < len(list) {
				a = list[i]
			}
			p = binary.LittleEndian.AppendUint64(p, a)
		}
	}
	return p
}

func words(w ...uint64) (p []byte) {
	for _, x := range w {
		p = binary.LittleEndian.AppendUint64(p, x)
	}
	return p
}

// Every kernel of every target is bit-identical to the portable kernels at any alignment. An access outside a
// buffer is an error.
func TestPasses(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	for _, sm := range []int{70, 80, 90} {
		text, m := load(t, sm)
		if len(m.Funcs) != 4*12+3 {
			t.Errorf("sm_%d has %d kernels", sm, len(m.Funcs))
		}
		for _, kernel := range strings.Split(text, ".entry ") {
			name, _, _ := strings.Cut(kernel, "(")
			if name == "sum_half" || name == "sum_bfloat16" || name == "heat" { // their averages, and the load, need it
				kernel = strings.ReplaceAll(kernel, "fma.rn.f32", "")
			}
			if strings.Contains(kernel, ".nc.") || strings.Contains(kernel, ".ftz") || strings.Contains(strings.ReplaceAll(kernel, "fma.rn.bf16x2", ""), "fma.") {
				t.Errorf("sm_%d %s: loads that peers' writes pass by, subnormals flushed, or roundings left out", sm, name)
			}
		}
		for _, o := range reduce.Ops() {
			for _, d := range reduce.Dtypes() {
				for turn, c := range []struct{ ns, nd, n, shift, grid, block, row int }{
					{1, 2, 33, 0, 1, 32, 0}, {2, 1, 300, 0, 2, 33, 0}, {3, 1, 37, 1, 1, 8, 0}, {2, 2, 19, 3, 3, 4, 0},
					{4, 1, 5, 0, 1, 1, 0},
					{2, 2, 80, 0, 2, 2, 7}, {1, 1, 16, 0, 1, 3, 1},
				} {
					if c.row > 0 && o == reduce.Avg {
						continue
					}
					size, off := c.n*d.Size(), c.shift*d.Size()
					ranks := 0
					if o == reduce.Avg {
						ranks = []int{1, 3, 300}[turn%3]
					}
					var vm VM
					var in [][]byte
					var src, dst []uint64
					var out []*Buffer
					for j := range c.ns {
						in = append(in, gputest.Random(r, size))
						b := vm.Alloc(append(make([]byte, off+j%2*off), in[j]...)) // equally aligned or not
						src = append(src, b.Addr+uint64(len(b.Data)-size))
					}
					for range c.nd {
						b := vm.Alloc(make([]byte, off+size))
						out = append(out, b)
						dst = append(dst, b.Addr+uint64(off))
					}
					name := o.String()
					if o == reduce.Avg {
						name = "sum"
					}
					f := m.Funcs[name+"_"+d.String()]
					if f == nil {
						t.Fatalf("sm_%d has no %s of %s", sm, o, d)
					}
					vm.Row = c.row // the operands of other rows are null
					dst, src = append(make([]uint64, 2*c.row), dst...), append(make([]uint64, 2*c.row), src...)
					param := pass(dst, src, size, ranks)
					binary.LittleEndian.PutUint64(param[8:], uint64(c.ns)|uint64(c.nd)<<32)
					if err := vm.Launch(f, c.grid, c.block, maxInstructions, param); err != nil {
						t.Fatalf("sm_%d: %v", sm, err)
					}
					want := gputest.Combined(d, o, in, ranks)
					for _, b := range out {
						if i := gputest.Differs(d, b.Data[off:], want); i >= 0 {
							e := func(b []byte) []byte { return b[i*d.Size():][:d.Size()] }
							t.Fatalf("sm_%d %s %s: element %d is %x, want %x (of %x …)", sm, d, o, i, e(b.Data[off:]), e(want), e(in[0]))
						}
					}
				}
			}
		}
	}
}

// Every 16-bit operand with a random one, and all pairs of 8-bit ones.
func TestNarrowArithmetic(t *testing.T) {
	if testing.Short() {
		t.Skip("exhaustive; TestPasses has a sample")
	}
	r := rand.New(rand.NewPCG(5, 6))
	for _, sm := range []int{70, 80, 90} {
		_, m := load(t, sm)
		for _, d := range []reduce.Dtype{reduce.Half, reduce.BFloat16, reduce.F8E4M3, reduce.F8E5M2, reduce.Int8, reduce.Uint8} {
			var a, b []byte
			for i := range 1 << 16 {
				if d.Size() == 2 {
					a = binary.LittleEndian.AppendUint16(a, uint16(i))
				} else {
					a, b = append(a, byte(i)), append(b, byte(i>>8))
				}
			}
			if b == nil {
				b = gputest.Random(r, len(a))
			}
			for _, o := range []reduce.Op{reduce.Sum, reduce.Prod, reduce.Min, reduce.Max} {
				var vm VM
				x, y, z := vm.Alloc(a), vm.Alloc(b), vm.Alloc(make([]byte, len(a)))
				if err := vm.Launch(m.Funcs[o.String()+"_"+d.String()], 4, 64, 1<<40, pass([]uint64{z.Addr}, []uint64{x.Addr, y.Addr}, len(a), 0)); err != nil {
					t.Fatal(err)
				}
				if i := gputest.Differs(d, z.Data, gputest.Combined(d, o, [][]byte{a, b}, 0)); i >= 0 {
					e := func(b []byte) []byte { return b[i*d.Size():][:d.Size()] }
					t.Errorf("sm_%d %s %s: %x and %x give %x", sm, d, o, e(a), e(b), e(z.Data))
				}
			}
		}
	}
}

func TestFillAndCheck(t *testing.T) {
	for _, sm := range []int{70, 80, 90} {
		_, m := load(t, sm)
		for _, shift := range []uint64{0, 4} {
			const n = 5000
			var vm VM
			want := make([]byte, n)
			reduce.Fill(want, reduce.Int32, reduce.Sum, 5, 2, 9)
			period := vm.Alloc(reduce.Input(reduce.Int32, reduce.Sum, 5, 2, 9, 700*4))
			for i := range want { // a shorter period than the pattern's own
				want[i] = period.Data[i%(700*4)]
			}
			buf := vm.Alloc(make([]byte, n+shift))
			if err := vm.Launch(m.Funcs["fill"], 2, 30, maxInstructions, words(buf.Addr+shift, n, period.Addr, 700*4)); err != nil {
				t.Fatal(err)
			}
			if !bytes.Equal(buf.Data[shift:], want) {
				t.Fatalf("sm_%d: the fill differs", sm)
			}
			for _, bad := range [][]uint64{nil, {0}, {n/4 - 1}, {1000, 3}} {
				copy(buf.Data[shift:], want)
				least := ^uint64(0)
				for _, e := range bad {
					buf.Data[shift+4*e+3] ^= 0x80
					least = min(least, e)
				}
				result := vm.Alloc(words(0, ^uint64(0)))
				if err := vm.Launch(m.Funcs["check"], 3, 7, maxInstructions, words(buf.Addr+shift, n, period.Addr, 700*4, 4, result.Addr)); err != nil {
					t.Fatal(err)
				}
				if got := words(uint64(len(bad)), least); !bytes.Equal(result.Data, got) {
					t.Errorf("sm_%d %v: %x, want %x", sm, bad, result.Data, got)
				}
			}
		}
	}
}

// The interpreter detects damaged PTX, either when it parses it or when it runs it.
func TestFaultsAreCaught(t *testing.T) {
	text, _ := load(t, 70)
	from := strings.Index(text, ".visible .entry sum_float(")
	head, text := text[:strings.Index(text, ".visible")], text[from:]
	text = head + text[:strings.Index(text, "\n}")+3]
	run := func(s string) error {
		m, err := Parse(s)
		if err != nil {
			return err
		}
		var vm VM
		a, b, c := vm.Alloc(gputest.Random(rand.New(rand.NewPCG(7, 8)), 400)), vm.Alloc(gputest.Random(rand.New(rand.NewPCG(9, 10)), 400)), vm.Alloc(make([]byte, 400))
		if err := vm.Launch(m.Funcs["sum_float"], 2, 8, 1<<16, pass([]uint64{c.Addr}, []uint64{a.Addr, b.Addr}, 396, 0)); err != nil {
			return err
		}
		if i := gputest.Differs(reduce.Float, c.Data, append(gputest.Combined(reduce.Float, reduce.Sum, [][]byte{a.Data[:396], b.Data[:396]}, 0), 0, 0, 0, 0)); i >= 0 {
			return fmt.Errorf("element %d differs", i)
		}
		vm.Row = 1 // has a loop of its own
		d := vm.Alloc(make([]byte, 384))
		param := pass([]uint64{0, 0, d.Addr}, []uint64{0, 0, a.Addr, b.Addr}, 384, 0)
		binary.LittleEndian.PutUint64(param[8:], 2|1<<32)
		if err := vm.Launch(m.Funcs["sum_float"], 2, 8, 1<<16, param); err != nil {
			return err
		}
		if !bytes.Equal(d.Data, c.Data[:384]) {
			return errors.New("the second row differs")
		}
		return nil
	}
	if err := run(text); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ old, new, want string }{
		{"add.rn.f32", "addd.rn.f32", "not known"},
		{"add.rn.f32", "mul.rn.f32", "differs"},
		{"add.rn.f32", "add.rz.f32", "not known"},
		{"bra.uni \t$L__BB", "bra.uni \t$M__BB", "no label"},
		{"ld.global.v4.u32", "ld.global.nc.v4.u32", "not known"},
		{"ld.global.v4.u32", "ld.global.v2.u32", "registers for"},
		{", sum_float_param_0;", ", sum_float_param_1;", "sum_float_param_1"},
		{".reg .f32", ".reg .b32", "is .b32"},
		{"%tid.x", "%tid.y", "not declared"},
		{"-16;", "-8;", ""},
		{"st.global.v4.u32 \t[%rd", "st.global.v4.u32 \t[%r", ""},
		{"setp.ge.u64", "setp.lt.u64", ""},
		{"shl.b64", "shr.u64", ""},
		{"neg.s64", "add.s64", "operands"},
	} {
		s := strings.Replace(text, c.old, c.new, 1)
		if s == text {
			t.Fatalf("%q is not in the kernel", c.old)
		}
		if err := run(s); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q for %q: %v; want %q", c.new, c.old, err, c.want)
		}
	}
}
