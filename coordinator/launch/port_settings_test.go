package launch

import (
	"maps"
	"net/url"
	"testing"

	"busbw/collectives/ncclenv"
)

func TestAWorkerGetsEachVariableThatItsChecksRead(t *testing.T) {
	want := map[string]string{"NCCL_ALGO": "the worker's"}
	t.Setenv("NCCL_ALGO", "not sent")
	for i, name := range ncclenv.CheckedNames() {
		if _, known := ncclenv.Lookup(name); !known || ncclenv.Checked(i).Name() != name {
			t.Errorf("variable %d is %q", i, name)
		}
		want[name] = "=a&b " + name
		t.Setenv(name, want[name])
	}
	sent, err := url.Parse(withPortSettings(PathCheck, url.Values{}))
	if err != nil {
		t.Fatal(err)
	}
	got := ApplyPortSettings(map[string]string{"NCCL_ALGO": "the worker's", "NCCL_IB_GID_INDEX": "1"}, sent.Query())
	if !maps.Equal(got, want) {
		t.Errorf("got %q, expected %q", got, want)
	}
}
