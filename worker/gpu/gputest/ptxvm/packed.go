package ptxvm

import (
	"fmt"
	"math"
	"math/bits"
)

// packed lists the SIMD instructions with their operand types, result first.
var packed = map[string]struct {
	types []string
	do    func(x [3]uint64) uint64
}{
	"mad.lo.s32": {[]string{"b32", "b32", "b32", "b32"}, func(x [3]uint64) uint64 { return (x[0]*x[1] + x[2]) & mask("b32") }},
	"not.b32":    {[]string{"b32", "b32"}, func(x [3]uint64) uint64 { return ^x[0] & mask("b32") }},
	"prmt.b32": {[]string{"b32", "b32", "b32", "b32"}, func(x [3]uint64) (r uint64) {
		for i := range 4 {
			which := x[2] >> (4 * i)
			b := (x[1]<<32 | x[0]) >> (8 * (which & 7)) & 0xff
			if which&8 != 0 { // replicate the sign bit
				b = b >> 7 * 0xff
			}
			r |= b << (8 * i)
		}
		return r
	}},
	"fma.rn.bf16x2": {[]string{"b32", "b32", "b32", "b32"}, func(x [3]uint64) uint64 {
		one := func(at int) uint64 { // a product is exact in float64, and a sum so close that rounding it again is rounding once
			v := func(i int) float64 { return float64(math.Float32frombits(uint32(x[i]>>at) << 16)) }
			return toBFloat16(v(0)*v(1) + v(2))
		}
		return one(0) | one(16)<<16
	}},
	"cvt.rn.bf16x2.f32": {[]string{"b32", "f32", "f32"}, func(x [3]uint64) uint64 { return toBFloat16(float64(f32(x[0])))<<16 | toBFloat16(float64(f32(x[1]))) }},
	"fma.rn.f32": {[]string{"f32", "f32", "f32", "f32"}, func(x [3]uint64) uint64 {
		return uint64(math.Float32bits(float32(math.FMA(float64(f32(x[0])), float64(f32(x[1])), float64(f32(x[2]))))))
	}},
	"mul.hi.u64":       {[]string{"b64", "b64", "b64"}, func(x [3]uint64) uint64 { hi, _ := bits.Mul64(x[0], x[1]); return hi }},
	"rcp.rn.f32":       {[]string{"f32", "f32"}, func(x [3]uint64) uint64 { return uint64(math.Float32bits(1 / f32(x[0]))) }},
	"cvt.rn.f16x2.f32": {[]string{"b32", "f32", "f32"}, func(x [3]uint64) uint64 { return toHalf(float64(f32(x[0])))<<16 | toHalf(float64(f32(x[1]))) }},
	"min.f16x2":        {[]string{"b32", "b32", "b32"}, func(x [3]uint64) uint64 { return eachHalf(x, func(a, b float64) bool { return b < a }) }},
	"max.f16x2":        {[]string{"b32", "b32", "b32"}, func(x [3]uint64) uint64 { return eachHalf(x, func(a, b float64) bool { return b > a }) }},
	"set.nan.u32.f16x2": {[]string{"b32", "b32", "b32"}, func(x [3]uint64) uint64 {
		return compareHalves(x, func(a, b float64) bool { return math.IsNaN(a + b) })
	}},
	"set.lt.u32.f16x2": {[]string{"b32", "b32", "b32"}, func(x [3]uint64) uint64 {
		return compareHalves(x, func(a, b float64) bool { return a < b })
	}},
	"abs.f16x2": {[]string{"b32", "b32"}, func(x [3]uint64) uint64 { return x[0] & 0x7fff7fff }},
	"set.ge.u32.f16x2": {[]string{"b32", "b32", "b32"}, func(x [3]uint64) uint64 {
		return compareHalves(x, func(a, b float64) bool { return a >= b })
	}},
	"cvt.rn.satfinite.e5m2x2.f16x2": {[]string{"b16", "b32"}, func(x [3]uint64) uint64 { return toE5M2(fromHalf(x[0]&0xffff)) | toE5M2(fromHalf(x[0]>>16))<<8 }},
	"cvt.rn.f16x2.e4m3x2":           {[]string{"b32", "b16"}, func(x [3]uint64) uint64 { return toHalf(fromE4M3(x[0]&0xff)) | toHalf(fromE4M3(x[0]>>8))<<16 }},
	"cvt.rn.satfinite.e4m3x2.f16x2": {[]string{"b16", "b32"}, func(x [3]uint64) uint64 { return toE4M3(fromHalf(x[0]&0xffff)) | toE4M3(fromHalf(x[0]>>16))<<8 }},
}

// eachHalf selects each half from the second value if second returns true or the first is NaN.
func eachHalf(x [3]uint64, second func(a, b float64) bool) uint64 {
	fromSecond := compareHalves(x, func(a, b float64) bool { return second(a, b) || math.IsNaN(a) })
	return x[0]&^fromSecond | x[1]&fromSecond
}

// compareHalves returns ones in each half of the result for which the comparison of the operands' halves holds.
func compareHalves(x [3]uint64, holds func(a, b float64) bool) (r uint64) {
	for _, at := range []int{0, 16} {
		if holds(fromHalf(x[0]>>at&0xffff), fromHalf(x[1]>>at&0xffff)) {
			r |= 0xffff << at
		}
	}
	return r
}

// pack decodes one of them.
func (f *Func) pack(op string, args []string) (run, error) {
	p := packed[op]
	if len(args) != len(p.types) {
		return nil, fmt.Errorf("%d operands, want %d", len(args), len(p.types))
	}
	d, err := f.reg(args[0], p.types[0])
	if err != nil {
		return nil, err
	}
	var in [3]value
	for i, a := range args[1:] {
		if in[i], err = f.value(a, p.types[i+1], false); err != nil {
			return nil, err
		}
	}
	return func(t *thread) error {
		var x [3]uint64
		for i := range args[1:] {
			x[i] = in[i](t)
		}
		t.r[d] = p.do(x)
		return nil
	}, nil
}

// round returns the unsigned bits of the nearest value in a format with the given mantissa width and minimum
// exponent. It does not saturate.
func round(x float64, mantissa, least int) uint64 {
	if x == 0 {
		return 0
	}
	e := max(math.Ilogb(x), least)
	n := uint64(math.RoundToEven(math.Ldexp(x, mantissa-e))) // the significand, an integer
	if bits.Len64(n) > mantissa+1 {
		n, e = n>>1, e+1
	}
	if n < 1<<mantissa {
		return n
	}
	return uint64(e-least)<<mantissa + n
}

func signOf(x float64) uint64 {
	if math.Signbit(x) {
		return 1
	}
	return 0
}

// narrow encodes x in a format with the given sign bit; mantissa and least are as for round. A magnitude that is too
// large becomes overflow, and NaN has all bits but the sign.
func narrow(x float64, signBit, mantissa, least int, overflow uint64) uint64 {
	switch {
	case x != x:
		return 1<<signBit - 1
	case math.IsInf(x, 0):
		return signOf(x)<<signBit | overflow
	}
	return signOf(x)<<signBit | min(round(math.Abs(x), mantissa, least), overflow)
}

func toBFloat16(x float64) uint64 { return narrow(x, 15, 7, -126, 0x7f80) }

// fromE4M3 and toE4M3 are the format without infinities (OCP 8-bit floating point).
func fromE4M3(b uint64) float64 {
	e, m := int(b>>3&15), float64(b&7)
	v := math.Ldexp(8+m, e-10)
	switch {
	case b&0x7f == 0x7f:
		return math.NaN()
	case e == 0:
		v = math.Ldexp(m, -9)
	}
	if b>>7 != 0 {
		return -v
	}
	return v
}

func toE4M3(x float64) uint64 { return narrow(x, 7, 3, -6, 0x7e) }

// toE5M2 saturates, as PTX's only conversion does.
func toE5M2(x float64) uint64 { return narrow(x, 7, 2, -14, 0x7b) }
