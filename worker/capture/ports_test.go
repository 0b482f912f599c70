package capture

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

// ibstatPort returns the output of ibstat for one port.
func ibstatPort(dev, kind, state, phys string, rate int, layer string) string {
	return fmt.Sprintf("CA '%s'\n\tCA type: %s\n\tNumber of ports: 1\n\tPort 1:\n\t\tState: %s\n\t\tPhysical state: "+
		"%s\n\t\tRate: %d\n\t\tBase lid: 7\n\t\tSM lid: 1\n\t\tLink layer: %s\n", dev, kind, state, phys, rate, layer)
}

func ibstatusPort(dev, rate string) string {
	return "Infiniband device '" + dev +
		"' port 1 status:\n\tbase lid:\t 0x9a\n\tsm lid:\t\t 0x1\n\tstate:\t\t 4: ACTIVE\n\tphys state:\t 5: LinkUp\n\trate:\t\t " +
		rate + "\n\tlink_layer:\t InfiniBand\n"
}

func devinfoPort(dev, width string) string {
	return "hca_id:\t" + dev + "\n\tvendor_part_id:\t\t\t4129\n\t\tport:\t1\n\t\t\tstate:\t\t\tPORT_ACTIVE (4)\n" +
		"\t\t\tmax_mtu:\t\t4096 (5)\n" +
		"\t\t\tactive_mtu:\t\t4096 (5)\n\t\t\tactive_width:\t\t" + width +
		"\n\t\t\tactive_speed:\t\t100.0 Gbps (128)\n\t\t\tphys_state:\t\tLINK_UP (5)\n\t\t\tlink_layer:\t\tInfiniBand\n"
}

// mlxlinkPort returns the output of mlxlink: as text if dev is given, otherwise as JSON.
func mlxlinkPort(dev, state, speed, width, counters string) string {
	if dev == "" {
		return `{"status":{"code":0},"result":{"output":{"Operational Info":{"State":"` + state + `","Physical state":"` +
			map[string]string{"Active": "LinkUp"}[state] + `","Speed":"` + speed + `","Width":"` + width +
			`"},"Supported Info":{"Enabled Link Speed":{"mask":"0xf1","values":["NDR","HDR"]},` +
			`"Supported Cable Speed":{"mask":"0xf1","values":["NDR","HDR"]}},"Physical Counters and BER Info":{` + counters + "}}}}\n"
	}
	names := "NDR,HDR"
	if !strings.HasPrefix(speed, "IB") {
		names = "400G_4X,200G_2X,100G_2X"
	}
	return "# mlxlink -d " + dev + "\nOperational Info\n----------------\nState                 : " + state +
		"\nPhysical state        : " + map[string]string{"Active": "LinkUp", "Disable": "Disabled", "Polling": "Polling"}[state] +
		"\nSpeed                 : " + speed + "\nWidth                 : " + width +
		"\n\nSupported Info\n--------------\nEnabled Link Speed    : 0xf1 (" + names + ")\nSupported Cable Speed : 0xf1 (" +
		names + ")\n" + counters
}

func linkRows(rows ...string) (text string) {
	for i, r := range rows {
		text += fmt.Sprintf("CA: node%02d mlx5_0:\n      0x00000000000000%02d     %d    1[  ] ==( %s)==>      10    %d[ "+
			" ] \"MF0;leaf1:MQM9700/U1\" ( )\n", i+1, i+1, 20+i, r, i+1)
	}
	return text
}

// TestPortsOfEveryProgram checks that a degraded port fails, that a possibly intentional one gets a warning, and
// that no other port is flagged.
func TestPortsOfEveryProgram(t *testing.T) {
	const ib, eth = "InfiniBand", "Ethernet"
	good := func(n int) (text string) {
		for i := range n {
			text += ibstatPort(fmt.Sprintf("mlx5_%d", i), "MT4129", "Active", "LinkUp", 400, ib)
		}
		return text
	}
	for _, c := range []struct{ name, text, want string }{ // want: verdict, subject and a word of each finding
		{"ibstat", good(4), ""},
		{"ibstat, down", good(3) + ibstatPort("mlx5_9", "MT4129", "Down", "Polling", 10, ib), "fail mlx5_9 partner"},
		{"ibstat, slow", good(3) + ibstatPort("mlx5_9", "MT4129", "Active", "LinkUp", 200, ib), "fail mlx5_9 200"},
		{"ibstat, switched off", good(3) + ibstatPort("mlx5_9", "MT4129", "Down", "Disabled", 10, ib), ""},
		{"ibstat, Ethernet ports without cables",
			good(4) + ibstatPort("mlx5_8", "MT4125", "Down", "Polling", 10, eth) +
				ibstatPort("mlx5_9", "MT4125", "Down", "Disabled", 10, eth), ""},
		{"ibstat, the one port for storage", good(4) + ibstatPort("mlx5_8", "MT4125", "Down", "Polling", 10, eth), "warn mlx5_8 only"},
		{"ibstat, InfiniBand down beside Ethernet", ibstatPort("mlx5_0", "MT4129", "Down", "Polling", 10, ib) +
			ibstatPort("mlx5_1", "MT4117", "Active", "LinkUp", 25, eth) +
			ibstatPort("mlx5_2", "MT4117", "Active", "LinkUp", 25, eth), "fail mlx5_0 partner"},
		{"ibstat, a port that others nodes use", "==> a <==\n" + good(4) + ibstatPort("mlx5_7", "MT4125", "Active", "LinkUp", 100, eth) +
			"==> b <==\n" + good(4) + ibstatPort("mlx5_8", "MT4125", "Down", "Polling", 10, eth), "fail mlx5_8 partner"},
		{"ibstatus", ibstatusPort("mlx5_0", "400 Gb/sec (4X NDR)"), ""},
		{"ibstatus, half width", ibstatusPort("mlx5_0", "200 Gb/sec (2X NDR)"), "warn mlx5_0 lanes"},
		{"ibstatus, half width everywhere",
			ibstatusPort("mlx5_0", "200 Gb/sec (2X NDR)") + ibstatusPort("mlx5_1", "200 Gb/sec (2X NDR)"), ""},
		{"ibstatus, one of three at half width",
			ibstatusPort("mlx5_0", "400 Gb/sec (4X NDR)") + ibstatusPort("mlx5_1", "200 Gb/sec (2X NDR)") +
				ibstatusPort("mlx5_2", "400 Gb/sec (4X NDR)"), "fail mlx5_1 200"},
		{"ibv_devinfo, one of three at half width",
			devinfoPort("mlx5_0", "4X (2)") + devinfoPort("mlx5_1", "2X (16)") + devinfoPort("mlx5_2", "4X (2)"), "fail mlx5_1 200"},
		{"rdma link", "link mlx5_0/1 state ACTIVE physical_state LINK_UP\nlink mlx5_1/1 state DOWN physical_state POLLING\n",
			"fail mlx5_1 partner"},
		{"rdma link, switched off", "link mlx5_0/1 subnet_prefix fe80:0000:0000:0000 lid 9 sm_lid 1 lmc 0 state ACTIVE " +
			"physical_state LINK_UP\n" +
			"link mlx5_1/1 subnet_prefix fe80:0000:0000:0000 lid 65535 sm_lid 0 lmc 0 state DOWN physical_state DISABLED\n", ""},
		{"rdma link, JSON", `[{"ifindex":0,"ifname":"mlx5_0","port":1,"state":"ACTIVE","physical_state":"LINK_UP"},` +
			`{"ifindex":1,"ifname":"mlx5_1","port":1,"state":"DOWN","physical_state":"POLLING","netdev":"ens2"}]`, "fail mlx5_1 partner"},
		{"ibdev2netdev", "mlx5_0 port 1 ==> ib0 (Up)\nmlx5_1 port 1 ==> ib1 (Up)\n", ""},
		{"ibdev2netdev, one down", "mlx5_0 port 1 ==> ib0 (Up)\nmlx5_1 port 1 ==> ib1 (Down)\nmlx5_2 port 1 ==> ib2 (Up)\n",
			"warn mlx5_1 down"},
		{"ibdev2netdev, a whole node down",
			"==> a <==\nmlx5_0 port 1 ==> ib0 (Up)\nmlx5_1 port 1 ==> ib1 (Up)\n==> b <==\n" +
				"mlx5_0 port 1 ==> ib0 (Down)\nmlx5_1 port 1 ==> ib1 (Down)\n",
			"warn mlx5_0 down; warn mlx5_1 down"},
		{"ibdev2netdev, no IP over InfiniBand", "mlx5_0 port 1 ==> ib0 (Down)\nmlx5_1 port 1 ==> ib1 (Down)\n", ""},
		{"ibdev2netdev, Ethernet not in use",
			"mlx5_0 port 1 ==> ib0 (Up)\nmlx5_1 port 1 ==> ib1 (Up)\nmlx5_2 port 1 ==> ib2 (Up)\n" +
				"mlx5_3 port 1 ==> ens1 (Down)\nmlx5_4 port 1 ==> ens2 (Down)\n", ""},
		{"ibdev2netdev -v", "0000:05:00.0 mlx5_0 (MT4129 - X) ConnectX-7 fw 28.39.1002 port 1 (ACTIVE) ==> ib0 (Down)\n" +
			"0000:06:00.0 mlx5_1 (MT4129 - X) ConnectX-7 fw 28.39.1002 port 1 (DOWN  ) ==> ib1 (Down)\n", "fail mlx5_1 DOWN"},
		{"ibdev2netdev and ibstat", good(2) + "mlx5_0 port 1 ==> ib0 (Up)\nmlx5_1 port 1 ==> ib1 (Down)\n", ""},
		{"iblinkinfo", linkRows("4X       106.25 Gbps Active/  LinkUp", "4X       106.25 Gbps Active/  LinkUp",
			"               Down/Disabled"), ""},
		{"iblinkinfo, half width", linkRows("4X       106.25 Gbps Active/  LinkUp", "2X       106.25 Gbps Active/  LinkUp",
			"4X       106.25 Gbps Active/  LinkUp"), "fail node02 2X"},
		{"iblinkinfo, one host at half width", linkRows("2X       106.25 Gbps Active/  LinkUp"), "warn node01 lanes"},
		{"iblinkinfo, storage", linkRows("4X 106.25 Gbps Active/  LinkUp", "4X 106.25 Gbps Active/  LinkUp",
			"4X 106.25 Gbps Active/  LinkUp",
			"4X 53.125 Gbps Active/  LinkUp", "4X 53.125 Gbps Active/  LinkUp"), "warn node04 neither; warn node05 neither"},
		{"mlxlink, JSON", mlxlinkPort("", "Active", "IB-NDR", "4x", `"Link Down Counter":"1"`), ""},
		{"mlxlink, JSON, half width and link-downs",
			mlxlinkPort("", "Active", "IB-NDR", "2x", `"Time Since Last Clear [Min]":"120.1","Link Down Counter":"12"`),
			"warn port lanes; warn port 12 times"},
		{"mlxlink, half width, as its twin",
			mlxlinkPort("mlx5_0", "Active", "IB-NDR", "2x", "") + mlxlinkPort("mlx5_1", "Active", "IB-NDR", "2x", ""), ""},
		{"mlxlink, half width among others", mlxlinkPort("mlx5_0", "Active", "IB-NDR", "4x", "") +
			mlxlinkPort("mlx5_1", "Active", "IB-NDR", "2x", "") + mlxlinkPort("mlx5_2", "Active", "IB-NDR", "4x", ""), "fail mlx5_1 200"},
		{"mlxlink, slow Ethernet", mlxlinkPort("mlx5_0", "Active", "100G", "2x", ""), "warn mlx5_0 400G"},
		{"mlxlink, slow Ethernet among others", mlxlinkPort("mlx5_0", "Active", "400G", "4x", "") +
			mlxlinkPort("mlx5_1", "Active", "400G", "4x", "") + mlxlinkPort("mlx5_2", "Active", "100G", "2x", ""), "fail mlx5_2 100"},
		{"mlxlink, switched off", mlxlinkPort("mlx5_0", "Active", "IB-NDR", "4x", "") +
			mlxlinkPort("mlx5_1", "Disable", "IB-NDR", "N/A", ""), ""},
		{"mlxlink, down", mlxlinkPort("mlx5_0", "Active", "IB-NDR", "4x", "") +
			mlxlinkPort("mlx5_1", "Polling", "IB-NDR", "N/A", ""), "fail mlx5_1 not up"},
		{"link-downs of one port", "link_downed", "warn mlx5_2 reboots"},
		{"link-downs of all ports", "all link_downed", ""},
	} {
		if kind, ok := strings.CutSuffix(c.text, "link_downed"); ok {
			c.text = ""
			for i := range 4 {
				n := 1
				if kind != "" || i == 2 {
					n = 12
				}
				c.text += fmt.Sprintf("/sys/class/infiniband/mlx5_%d/ports/1/counters/link_downed %d\n", i, n)
			}
		}
		var bad []record.Finding
		found := Judge(c.text, 0)
		for _, f := range found {
			if f.Verdict == record.Fail || f.Verdict == record.Warn {
				bad = append(bad, f)
			}
		}
		want := slices.DeleteFunc(strings.Split(c.want, "; "), func(s string) bool { return s == "" })
		ok := len(found) > 0 && len(bad) == len(want)
		for i, w := range want {
			f := strings.SplitN(w, " ", 3)
			ok = ok && string(bad[i].Verdict) == f[0] && strings.HasPrefix(bad[i].Subject, f[1]) && strings.Contains(bad[i].Got, f[2])
		}
		if !ok {
			t.Errorf("%s: accused are %+v, want %q\n%s", c.name, bad, c.want, c.text)
		}
	}
}

// TestFewLinkDowns checks that one link-down event, which every boot causes, passes.
func TestFewLinkDowns(t *testing.T) {
	found := Judge(mlxlinkPort("", "Active", "IB-NDR", "4x", `"Link Down Counter":"1","Link Error Recovery Counter":"0"`), 0)
	if len(found) != 2 || found[0].Verdict != record.Pass || found[1].Verdict != record.Pass {
		t.Errorf("%+v", found)
	}
}
