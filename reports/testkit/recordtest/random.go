package recordtest

import (
	"math/rand/v2"
	"reflect"
	"time"

	"busbw/reports/record"
)

// Random returns a valid Result in which each field is absent or set at random. Pointers may point to zero.
func Random(r *rand.Rand) record.Result {
	var res record.Result
	fillRandom(r, reflect.ValueOf(&res).Elem())
	res.Format, res.Revision = record.Format, record.Revision
	res.Op = "all_reduce"
	res.Ranks = 1 + r.IntN(8)
	res.Nodes, res.Groups = r.IntN(4), r.IntN(4)
	res.Bytes, res.Asked, res.Count = r.Int64N(1<<40), r.Int64N(2), r.Int64N(1<<40)
	if res.Wrong != nil {
		*res.Wrong = r.Int64N(2)
	}
	if res.RunnerUp != nil {
		res.RunnerUp.Slower = 1 + r.Float64()
	}
	if res.Model != nil {
		for i := range res.Model.Measured {
			res.Model.Measured[i] = record.ModelPoint{Nodes: 1 + i, Ranks: 8, Bytes: 1 + r.Int64N(1<<40), Seconds: 1 + r.Float64()}
		}
	}
	if res.Limit != nil {
		res.Limit.GBps = 1 + r.Float64()
	}
	if x := res.Expected; x != nil && x[0] > x[1] {
		x[0], x[1] = x[1], x[0]
	}
	if n := len(res.Pairs); n > 0 {
		res.Groups, res.Hosts = n, []string{"a", "b", "c"}
		for i := range res.Pairs {
			res.Pairs[i] = record.Pair{A: i % 3, B: (i + 1) % 3, Rail: r.IntN(8)}
		}
	}
	if n := len(res.Blocks); n > 0 {
		res.Groups, res.Hosts, res.Pairs = n, []string{"a", "b", "c"}, nil
		for i := range res.Blocks {
			res.Blocks[i] = []int{i % 3}
		}
	}
	for i := range res.WrongNodes {
		res.Hosts, res.WrongNodes[i] = []string{"a", "b", "c"}, i%3
	}
	for i := range res.PortFaults {
		res.Hosts = []string{"a", "b", "c"}
		res.PortFaults[i].Node = i % 3
	}
	if res.Split != nil {
		res.Nodes = max(res.Nodes, 1)
		res.Split = &record.Split{Rule: "AND 0x7", Nodes: res.Nodes}
		for range res.Groups {
			res.Split.Names = append(res.Split.Names, "a to c")
		}
	}
	if l := res.Logged; l != nil {
		l.Calls, l.MinBytes, l.MaxBytes = 1+l.Calls, 1+l.MinBytes, 1+l.MinBytes+l.MaxBytes
		l.Share, l.OnceShare, l.SendShare = min(l.Share, 1), min(l.OnceShare, 1), min(l.SendShare, 1)
	}
	if res.Staged != nil {
		*res.Staged = min(*res.Staged, 1)
	}
	if len(res.Config) == 0 { // a file does not tell an empty map from none
		res.Config, res.Defaults = nil, nil
	}
	return res
}

func fillRandom(r *rand.Rand, v reflect.Value) {
	absent := r.IntN(3) == 0
	switch v.Kind() {
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[time.Time]() {
			v.Set(reflect.ValueOf(time.Unix(r.Int64N(4e9), r.Int64N(1e9)).UTC()))
			return
		}
		if f, ok := v.Addr().Interface().(*record.Finding); ok { // many of its fields are not stored
			f.Verdict = record.Warn
			for _, text := range []*string{&f.ID, &f.Node, &f.Subject, &f.Got, &f.Want, &f.Remedy} {
				fillRandom(r, reflect.ValueOf(text).Elem())
			}
			return
		}
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				fillRandom(r, v.Field(i))
			}
		}
	case reflect.Pointer:
		if !absent {
			v.Set(reflect.New(v.Type().Elem()))
			if r.IntN(2) == 0 || v.Type().Elem().Kind() == reflect.Struct { // otherwise a pointer to zero
				fillRandom(r, v.Elem())
			}
		}
	case reflect.Array:
		for i := range v.Len() {
			fillRandom(r, v.Index(i))
		}
	case reflect.Slice:
		if !absent {
			v.Set(reflect.MakeSlice(v.Type(), 1+r.IntN(5), 5))
			for i := range v.Len() {
				fillRandom(r, v.Index(i))
			}
		}
	case reflect.Map:
		if !absent {
			v.Set(reflect.MakeMap(v.Type()))
			v.SetMapIndex(reflect.ValueOf("NCCL_BUFFSIZE").Convert(v.Type().Key()), reflect.ValueOf("4194304"))
			v.SetMapIndex(reflect.ValueOf("NCCL_ALGO").Convert(v.Type().Key()), reflect.ValueOf(""))
		}
	case reflect.String:
		v.SetString([]string{"", "ring", "a \"b\"\n\t\\", "größer ≥ 1", "<&>"}[r.IntN(5)])
	case reflect.Float64:
		v.SetFloat([]float64{0, 1e-7 * r.Float64(), 1.5, record.MaxNumber, record.MinNumber}[r.IntN(5)])
	case reflect.Bool:
		v.SetBool(r.IntN(2) == 0)
	case reflect.Int, reflect.Int64:
		v.SetInt(r.Int64N(1000))
	case reflect.Uint64:
		v.SetUint([]uint64{0, 7, 1<<64 - 1}[r.IntN(3)])
	default:
		panic("random Result: no rule for " + v.Kind().String())
	}
}
