package scaling

import (
	"cmp"
	"maps"
	"slices"

	"busbw/reports/base/sliceutil"
)

// largeSize is the size in bytes from which a test shows the bandwidth of most clusters.
const largeSize = 1 << 30

// CommonSize returns the size at which to compare the columns of places, which must not be empty: of the large sizes, the largest
// that most columns have. If half of the columns end earlier, sizes from there on count as large.
func CommonSize(places []Place) int64 {
	columns, largest := map[int64]int{}, map[Column]int64{}
	for _, p := range sliceutil.Distinct(places) {
		columns[p.Size]++
		largest[p.Column] = max(largest[p.Column], p.Size)
	}
	ends := slices.Sorted(maps.Values(largest))
	from := min(largeSize, ends[(len(ends)-1)/2])
	maps.DeleteFunc(columns, func(size int64, _ int) bool { return size < from })
	return slices.MaxFunc(slices.Collect(maps.Keys(columns)), func(a, b int64) int {
		return cmp.Or(columns[a]-columns[b], cmp.Compare(a, b))
	})
}
