package ssh

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
)

func validLists() map[string][]Host {
	return map[string][]Host{
		"gpu[08-09,11],b":           {{Name: "gpu08"}, {Name: "gpu09"}, {Name: "gpu11"}, {Name: "b"}},
		"a:8,b:4":                   {{Name: "a", Slots: 8}, {Name: "b", Slots: 4}},
		"me@n[1-2]:3":               {{User: "me", Name: "n1", Slots: 3}, {User: "me", Name: "n2", Slots: 3}},
		"me@example.org@10.0.0.1:2": {{User: "me@example.org", Name: "10.0.0.1", Slots: 2}},
		"a slots=8 max_slots=9\r\nb\tslots = 2\n": {{Name: "a", Slots: 8}, {Name: "b", Slots: 2}},
		"a max-slots=4\n\nb":                      {{Name: "a", Slots: 4}, {Name: "b"}},
		"a,a,A,b:2,b:3":                           {{Name: "a", Slots: 3}, {Name: "b", Slots: 5}},
		"n[1-2],n2,n[2-3]":                        {{Name: "n1"}, {Name: "n2"}, {Name: "n3"}},
		"fd00::8,fd00::9 slots=2":                 {{Name: "fd00::8"}, {Name: "fd00::9", Slots: 2}},
		"b port=222 slots=8\na:2 port = 22":       {{Name: "b", Slots: 8, Port: 222}, {Name: "a", Slots: 2, Port: 22}},
		strings.Repeat("job.", 60) + "svc":        {{Name: strings.Repeat("job.", 60) + "svc"}},
		" ,\n":                                    nil,
	}
}

func TestParseHosts(t *testing.T) {
	for list, want := range validLists() {
		if got, err := ParseHosts(list); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: %v, %v; want %v", list, got, err, want)
		}
	}
	for _, list := range []string{
		"-v", "-oProxyCommand=x", "-l@a", "me@-v", "a;b", "$(id)", "`id`@a", `"a b"`, "a'b", "a%h", "fe80::1%;id", "@a", "me@", ":8", "a\x00",
		"a:0", "a:", "a:x", "a:2222", "a slots=-1", "a port=0", "a port=65536", "a port=-oX", "a port=1,a port=2", "a key=x", "slots=8", "n[2-1]", "n[0-4096]", "x@a,y@a", strings.Repeat("a", 256),
	} {
		if got, err := ParseHosts(list); err == nil {
			t.Errorf("%q is accepted as %v", list, got)
		}
	}
}

// No host is an option or shell text, and a printed list names the same hosts.
func FuzzParseHosts(f *testing.F) {
	for list := range validLists() {
		f.Add(list)
	}
	f.Fuzz(func(t *testing.T, list string) {
		hosts, err := ParseHosts(list)
		if err != nil {
			return
		}
		for _, h := range hosts {
			if strings.HasPrefix(h.Name, "-") || strings.HasPrefix(h.User, "-") || strings.ContainsAny(h.destination(), " \t\n'\"`$;&|<>(){}*?\\%") {
				t.Errorf("%q gives the host %q", list, h.destination())
			}
		}
		if names, err := ParseNames(FormatHosts(hosts)); err != nil || !slices.Equal(names, namesOf(hosts)) {
			t.Errorf("%q gives other flags the names %q, %v", list, names, err)
		}
		again, err := ParseHosts(FormatHosts(hosts))
		if err != nil || !slices.Equal(again, hosts) {
			t.Errorf("%q is printed as %q: %v, %v", list, FormatHosts(hosts), again, err)
		}
	})
}

func namesOf(hosts []Host) []string {
	return sliceutil.Map(hosts, func(h Host) string { return h.Name })
}

func TestPrintedHostsKeepTheirOrder(t *testing.T) {
	forms := []string{"gpu%03d", "n%d", "10.0.0.%d", "fd00::%d", "job-worker-%d.job.svc"}
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		var hosts []Host
		h, form := Host{}, forms[0]
		for _, number := range r.Perm(40) {
			if r.IntN(10) == 0 {
				h, form = Host{User: strings.Repeat("u", r.IntN(2)), Slots: 8 * r.IntN(2), Port: 222 * r.IntN(2)}, forms[r.IntN(len(forms))]
			}
			h.Name = fmt.Sprintf(form, number)
			hosts = append(hosts, h)
		}
		if again, err := ParseHosts(FormatHosts(hosts)); err != nil || !slices.Equal(again, hosts) {
			t.Fatalf("seed %d: %q are printed as %s: %v", seed, namesOf(hosts), FormatHosts(hosts), err)
		}
	}
	const short = "gpu[008-015,000-007]:8 port=222,a"
	if hosts, _ := ParseHosts(short); FormatHosts(hosts) != short {
		t.Errorf("%s is printed as %s", short, FormatHosts(hosts))
	}
}

func TestAnyWorkerCanBeNamed(t *testing.T) {
	want := []string{"gpu1#2", "gpu1 (0a1b2c3d)", "a = b", "me@a", "a:8", `a"b`, "fd00::8"}
	for _, list := range []string{textfmt.HostlistArgument(want), `gpu1#2,gpu1 (0a1b2c3d) "a = b","me@a","a:8",a"b,fd00::8`} {
		if got, err := ParseNames(list); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %q, %v", list, got, err)
		}
	}
}

func TestThePortReachesSSH(t *testing.T) {
	if got := sshArguments([]string{"ssh"}, Host{Name: "a", Port: 222}); !slices.Equal(got[:3], []string{"ssh", "-p", "222"}) {
		t.Errorf("arguments: %q", got)
	}
}

func TestAHostFileHasNoBareNumber(t *testing.T) {
	for text, line := range map[string]string{
		"gpu001 8\ngpu002 8": "line 1: 8 ", "# 2 nodes\r\n\r\na\r\nb\t16\r\n": "line 4: 16 ", "a\nb,4": "line 2: 4 ", "a\n08": "line 2: 08 ",
		"a slots=8 8": "line 1: 8 ",
	} {
		if _, err := HostFileList(text); err == nil || !strings.HasPrefix(err.Error(), line) || !strings.Contains(err.Error(), "slots=") {
			t.Errorf("%q: %v; want %s", text, err, line)
		}
	}
	for text, want := range validLists() {
		list, err := HostFileList(text + " # 8 GPUs")
		if got, _ := ParseHosts(list); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: %v, %v; want %v", text, got, err, want)
		}
	}
}
