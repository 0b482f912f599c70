package pairs

import (
	"math"
	"testing"
)

// probesWithRepeats is probesOf with a "+" after each probe that runs although it has run alone before.
func probesWithRepeats(probes []Probe) []string {
	words := probesOf(probes)
	for i, p := range probes {
		if p.repeat {
			words[i] += "+"
		}
	}
	return words
}

func probesOfCulprits(l *locator) (words []string) {
	for _, c := range l.report.Culprits {
		words = append(words, probesWithRepeats(c.Try)...)
	}
	return words
}

// The culprits are followed by their probes, the report's probes and the open routes.
func TestVerdictOnASlowPath(t *testing.T) {
	expect := func(rule, samples, want string) {
		l := goodPortsLocator(tableOf(samples))
		l.flagPaths()
		expectByRule(t, rule, want, flaggedParts(l), probesOfCulprits(l), probesWithRepeats(l.report.Next), routeEnds(l.openRoutes))
	}
	expect("fast", "1-2=95", "[] [] []")
	expect("slow only for a port", "1-2=94.9 3-4=90", "[] [] [1:2 3:4]")
	expect("up to 15 % below", "1-2=89.9 3-4=85", "[] [1-2/0 3-4/0] [1:2 3:4]")
	expect("over 15 % below", "1-2=84.9", "path [n1 n2] [] 84.9 warn medium [1-2/0] [] []")
	expect("once alone", "1-2=50!", "path [n1 n2] [] 50 warn medium [1-2/0+] [] []")
	expect("twice alone", "1-2=50! 1-2=60! 3-4=89! 3-4=89!", "path [n1 n2] [] 60 warn medium [1-2/0+] [3-4/0+] [3:4]")
	expect("three times alone", "1-2=89! 1-2=88! 1-2=87!", "path [n1 n2] [] 89 fail high [] [] []")
	expect("one confirmed direction is enough", "1>2=50! 1>2=50! 1>2=50! 2>1=60", "path [n1 n2] [] 60 fail high [] [] []")
	expect("the sender comes first", "1>2=92 2>1=50", "path [n2 n1] [] sending 50 warn medium [2>1/0] [] []")
	expect("all rails are one path", "1>2=40 1>2/1=60 2>1/1=88", "path [n1 n2] [0 1] 60 warn medium [1>2/0 1>2/1 2>1/1] [] []")
	expect("in the order of rails", "0-1/1=40 2>3=1 2-3=50",
		"path [n2 n3] [0] 50 warn medium path [n0 n1] [1] 40 warn medium [2-3/0 0-1/1] [] []")
	expect("a path after one with two routes", "0>1=88 1>0=88 2>5=88 3>4=88", "[] [0>1/0 1>0/0 2>5/0 3>4/0] [0:1 1:0 2:5 3:4]")
	expect("a port explains its paths", "0-1=50 0-2=50 0-3=50", "NIC or cable [n0] [] 50 warn low [0-1/0 0-2/0 0-3/0] [] []")
}

func TestOnlyRoutesBetweenGoodPortsArePaths(t *testing.T) {
	expect := func(rule string, l *locator, want string) {
		l.flagPaths()
		expectByRule(t, rule, want, l.goodRoutes, routeEnds(l.slowRoutes), l.slowUnderLoad, len(l.slowPaths), len(l.report.Culprits))
	}
	two := func() *locator { return goodPortsLocator(tableOf("0>1/1=50 3>2/1=50")) }
	expect("a slow sender", two().withPorts(bad, 1, sends, 0), "1 [3:2] 1 1 1")
	expect("a slow receiver", two().withPorts(suspect, 1, receives, 1), "1 [3:2] 1 1 1")
	l := two().withGap(1, 0, 1, 1, 1)
	expect("a gap", l, "1 [3:2] 1 1 1")
	expectValues(t, "map[{{2 3} 1}:true]", l.slowPaths)
	expect("an uplink", goodPortsLocator(tableOf("0-2=50 0-3=50 1-2=50 1-3=50 4-5=50")), "5 [4:5] 1 5 2")
	expect("slow under load", goodPortsLocator(tableOf("0-1=0.5 0-1=100! 2-3=50! 4-5=90 6-7=89")), "4 [2:3 6:7] 2 2 1")
}

func TestManyUnconfirmedPathsAreMeasuredAgain(t *testing.T) {
	expect := func(rule string, saved bool, samples, want string) {
		l := goodPortsLocator(tableOf(samples))
		l.t.Saved = saved
		l.flagPaths()
		var rates []float64
		for _, c := range l.report.Culprits {
			rates = append(rates, c.GBps)
		}
		expectByRule(t, rule, want, rates, probesOf(l.report.Next), len(l.report.Notes))
	}
	const four = "0-1=40 2-3=30 4-5=20 6-7=10 8-9=50! "
	expect("four are flagged", false, four, "[40 30 20 10 50] [] 0")
	expect("five are not", false, four+"10-11/1=86", "[50] [0-1/0 2-3/0 4-5/0 6-7/0 10-11/1] 1")
	expect("unless they are saved", true, four+"10-11=86", "[50 10 20 30 40] [10-11/0] 1")
	expect("with a clear gap, 10 % is enough", true, four+"10-11=86"+forNumbers("0-%d=100", 2, 6), "[50 10 20 30 40 86] [] 1")
}

func TestSavedPathsThatAreFlagged(t *testing.T) {
	for _, row := range []struct {
		rule           string
		gpus           bool
		typical, limit float64
		want           string
	}{
		{"at most twelve", false, 100, 0, "12"},
		{"only those 15 % below", false, 10, 0, "8"},
		{"none of GPUs on PCIe", true, 127.9, 0, "0"},
		{"unless there is a limit", true, 127.9, 90, "12"},
		{"GPUs beyond PCIe", true, 128, 0, "12"},
	} {
		l := goodPortsLocator(tableOf(forNumbers("0-%d=%[1]d", 1, 13)))
		l.t.Saved, l.t.GPUs, l.lv.Typical, l.lv.Absolute = true, row.gpus, row.typical, row.limit
		expectByRule(t, row.rule, row.want, len(l.slowestSaved(routesBelow(l, 90))))
	}
}

func TestSlowRoutesFormALevelBeyondAGap(t *testing.T) {
	expect := func(rule string, want string, rates ...float64) {
		var routes []*route
		for _, rate := range rates {
			routes = append(routes, &route{concurrent: rate})
		}
		expectByRule(t, rule, want, isBimodal(routes, 90))
	}
	expect("five fast routes", "true", 0.5, 90, 100, 100, 100, 100)
	expect("four fast routes", "false", 50, 100, 100, 100, 100)
	expect("no slow route", "false", 100, 100, 100, 100, 100)
	expect("a gap of 2.6 %", "true", 87.4, 10, 90, 100, 100, 100, 110)
	expect("a gap of 2.4 %", "false", 87.6, 10, 90, 100, 100, 100, 110)
}

// The culprits are followed by their probes and the unexplained routes.
func TestPortThatIsSlowWithSomePartners(t *testing.T) {
	expect := func(rule string, table *Table, want string) {
		l := goodPortsLocator(table)
		rest := l.flagPartlySlowPorts(routesBelow(l, math.Inf(1)), routesBelow(l, 90))
		expectByRule(t, rule, want, flaggedParts(l), probesOfCulprits(l), routeEnds(rest))
	}
	const three, evidence = "0-2=70 1-2=40 2-3=50 ", " [n2] [] 50 warn low [0-2/0 1-2/0 2-3/0] "
	const nic = "NIC or cable"
	expect("two partners", tableOf("0>1=50 1>0=50 0>2=50"), "[] [0:1 1:0 0:2]")
	expect("three of 15", tableOf(three+forNumbers("2-%d=100", 4, 15)), nic+evidence+"[]")
	expect("three of 16", tableOf(three+forNumbers("2-%d=100", 4, 16)), "[] [0:2 1:2 2:3]")
	machine, gpus := tableOf(three), tableOf(three)
	machine.OneMachine, gpus.GPUs = true, true
	expect("a worker has no NIC", machine, "node"+evidence+"[]")
	expect("nor has a GPU", gpus, "node"+evidence+"[]")

	const confirmed = "0-1/1=70! 0-1/1=70! 0-1/1=70! 0-2/1=50! 0-2/1=50! 0-3/1=40! "
	const onRail1 = nic + " [n0] [1] 50 warn low [0-2/1+ 0-3/1+] "
	expect("a confirmed route rules out chance", tableOf(confirmed+"0-4=50"), onRail1+"[0:4]")
	expect("a route counts for one port", tableOf(confirmed+"3-4/1=50 3-5/1=50! 3-5/1=50! 3-5/1=50!"), onRail1+"[3:4 3:5]")
	expect("chance on one rail hides no other", tableOf(confirmed+"0-4=50 0-5=50 0-6=50"), onRail1+"[0:4 0:5 0:6]")

	// 12 ports have 4 ways each to be slow with 3 of 4 partners: 48/16³ is 1.2 %, and 48/17³ is 0.98 %.
	others := "2-4=100 5-6=50" + forNumbers("5-%d=100 6-%[1]d=100", 7, 11) + forNumbers("7-%d=100", 8, 11) + "8-9=100 "
	expect("one of 16 other routes is slow", tableOf(three+others), "[] [0:2 1:2 2:3 5:6]")
	expect("one of 17", tableOf(three+others+"8-10=100"), nic+evidence+"[5:6]")
}

// Ten ports have 10 ways each to be slow with 3 of 5 partners. 100 p³ is 1 % for p = 4.64 %.
func TestChanceOfAPartlySlowPort(t *testing.T) {
	both, oneWay := goodPortsLocator(tableOf("0-4/1=1")), goodPortsLocator(tableOf("0>4/1=1"))
	expectByRule(t, "bidirectional", "false true", both.couldBeChance(3, 5, 46, 1000), both.couldBeChance(3, 5, 47, 1000))
	expectByRule(t, "two routes per partner", "false true", oneWay.couldBeChance(3, 5, 23, 1000), oneWay.couldBeChance(3, 5, 24, 1000))
	expectByRule(t, "no other route", "false", both.couldBeChance(3, 5, 0, 0))
}
