package profile

import "testing"

func TestSizesAreReadAsInAFlag(t *testing.T) {
	for text, want := range map[string]Size{"1.5M": 3 << 19, "'16GiB'": 16 << 30, "1e9": 1e9} {
		var got Size
		if err := got.UnmarshalYAML([]byte(text)); err != nil || got != want {
			t.Errorf("%s is %d (%v), want %d", text, got, err, want)
		}
	}
}
