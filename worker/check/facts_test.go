package check

import "testing"

func TestOperatingSystemIsTheNodes(t *testing.T) {
	const own, host = "etc/os-release: PRETTY_NAME=\"Debian 13\"\n", "run/host/os-release: PRETTY_NAME=\"Ubuntu 24.04\"\n"
	for machine, want := range map[string]string{
		own:                          "Debian 13",
		own + host:                   "Ubuntu 24.04",
		own + host + ".dockerenv: x": "Ubuntu 24.04",
		own + ".dockerenv: x":        "",
		own + "run/.containerenv: x": "",
	} {
		_, facts := Inspect(t.Context(), parseMachine(t, machine), Options{})
		if got := facts["operating system"]; got != want {
			t.Errorf("%q, want %q, on\n%s", got, want, machine)
		}
	}
}
