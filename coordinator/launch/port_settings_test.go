package launch

import (
	"maps"
	"net/url"
	"testing"

	"busbw/collectives/ncclenv"
)

func TestAWorkerGetsEachVariableThatItsChecksRead(t *testing.T) {
	want := map[string]string{}
	t.Setenv("NCCL_ALGO", "not sent")
	for i, name := range ncclenv.CheckedNames() {
		if _, known := ncclenv.Lookup(name); !known || ncclenv.Checked(i).Name() != name {
			t.Errorf("variable %d is %q", i, name)
		}
		want[name] = "=a&b " + name
		t.Setenv(name, want[name])
	}
	want[ncclenv.HCAName] = "" // which unsets it
	t.Setenv(ncclenv.HCAName, "")
	sent, err := url.Parse(withPortSettings(PathCheck, url.Values{}))
	if err != nil {
		t.Fatal(err)
	}
	got := PortSettings(sent.Query())
	if !maps.Equal(got, want) {
		t.Errorf("got %q, expected %q", got, want)
	}
}
