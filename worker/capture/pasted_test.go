package capture

import (
	"fmt"
	"strings"
	"testing"

	"busbw/reports/record"
)

// TestPasted has a synthetic text for each kind of pasted output. want lists every finding that is not a pass; ""
// means recognized and healthy.
func TestPasted(t *testing.T) {
	const (
		adapter = "[   9.100000] mlx5_core 0000:07:00.0: "
		rank    = "n1:5:6 [0] a.cc:1 NCCL WARN "
		light   = "Module Info\nRx Power Current [dBm] : 1,1,-31,-32 [-9..4]\n"
		gids    = "DEV PORT INDEX GID\nmlx5_0 1 "
		row     = "|   2  NVIDIA L4    On  | 00000000:07:00.0 Off |   "
		info    = "# Port info: Lid 8 port 2\nLinkState:...Active\nPhysLinkState:...LinkUp\n" +
			"LinkSpeedActive:...10.0 Gbps\nLinkWidthActive:..."
		pair = "GPU0 GPU1\nGPU0 X NV2\nGPU1 NV2 X\n"
		lost = "GPU0 GPU1 GPU2 GPU3\nGPU0 X NV6 NV6 SYS\nGPU1 NV6 X NV6 SYS\nGPU2 NV6 NV6 X SYS\nGPU3 SYS SYS SYS X\n"
		late = adapter + "X(0x1) timeout. Will cause a leak\n"
	)
	rails, cards := "", ""
	for i := range 7 {
		rails += fmt.Sprintf("hca_id: r%d\n sys_image_guid: %d\n state: PORT_ACTIVE\n link_layer: Ethernet\n", i, 1+i/2)
		cards += fmt.Sprintf("GPU %d: GeForce (UUID: a)\n", i)
	}
	link := func(speed, width string) string {
		return "State  : Active\nPhysical state : LinkUp\nSpeed : " + speed + "\nWidth : " + width + "\n"
	}
	for name, c := range map[string]struct{ text, want string }{
		"peers":                 {"GPU0 X OK\nGPU1 OK X\n", ""},
		"no peers":              {"GPU0 X CNS\nGPU1 CNS X\n", "warn GPUs"},
		"no atomics":            {"nvidia-smi topo -p2p a\nGPU0 X NS\nGPU1 NS X\n", ""},
		"matrix behind command": {"nvidia-smi topo -m GPU0 GPU1\nGPU0 X PIX\nGPU1 PIX X\n", ""},
		"dark GPU":              {"GPU 4: NVIDIA H200 (UUID: a)\nall links are inActive\n", "fail GPU 4"},
		"dark, product untold":  {"all links are inActive\n", "warn GPUs"},
		"no bridge":             {"gpuId 0:\nD D\ngpuId 1:\nD D\nNo NvSwitches found\n", "warn GPUs"},
		"query cut":             {"Attached GPUs : 4\nGPU 00000000:07:00.0\n  Product Name : L4\n", "warn GPUs"},
		"blocks":                {"Remapped Rows\n  Pending : No\nRemapped Rows\n  Pending : Yes\n", "fail GPU of block 2"},
		"table":                 {row + "0 |\n| 3MiB / 9MiB |\n", ""},
		"table with ECC errors": {row + "6 |\n| 3MiB / 9MiB |\n", "fail GPU 2"},
		"table without ECC":     {row + "Off |\n| 3MiB / 9MiB |\n", "warn GPU 2"},
		"fan":                   {row + "0 |\n|ERR! 40C |\n", "warn GPU 2"},
		"unreadable":            {row + "0 |\n|ERR! 40C |\n| ERR! |\n", "fail GPU 2"},
		"health":                {"| Overall Health | Failure |\n| -> 3 | memory |\n", "fail GPUs"},
		"diag cut below":        {"| Diagnostic | Result |\n| PCIe | Pass |\n", "warn GPUs"},
		"diag cut above":        {"|    | Fail - GPU: 6 |\n", "fail GPU 6"},
		"one Ethernet lane":     {link("10GbE", "1x"), ""},
		"side by side":          {"State  : Active    Speed : 50G\nWidth : 2x\n", ""},
		"no cable": {link("IB-HDR", "4x") + "State : Disable\nSpeed : N/A\nRecommendation : unplugged\n",
			"warn port of output 2"},
		"only LnkSta": {"LnkSta: Speed 8GT/s, Width x2 (downgraded)\nLnkSta: Speed 8GT/s, Width x8\n",
			"warn PCI device at an unknown address"},
		"matrix cut": {"GPU0 GPU1 GPU2\nGPU0 X NV18 NV18\nGPU1 NV18 X NV18\nGPU2 NV", "warn topology"},
		"switch rows alone": {`5 1[ ] ==( Down/ Polling)==> [ ] "" ( )` + "\n" +
			`5 2[ ] ==( 4X 10.0 Gbps Active/ LinkUp)==> 6 1[ ] "a" ( )`, ""},
		"dead route first": {"10.7.0.0/16 dev a linkdown\n10.7.0.0/16 dev b metric 9\n", "warn network 10.7.0.0/16"},
		"host seen from switch": {"SW 9 1 0x9 4x HDR - CA 3 1 0x1 ( 's' - 'a' )\n" +
			"SW 9 2 0x9 2x HDR - CA 4 1 0x2 ( 's' - 'b' )\n", "warn s port 2"},
		"links in one line": {"gpuId 0: U U\ngpuId 1: U D\n", "fail GPU 1"},
		"second port of a card": {"hca_id: a\n sys_image_guid: 7\n state: PORT_ACTIVE\nhca_id: b\n sys_image_guid: " +
			"7\n state: PORT_DOWN\n", "warn b port 1"},
		"weak light":   {light, "warn port"},
		"unused lanes": {link("100G", "2x") + light, ""},
		"narrow slot": {"mlxlink -d a\nLink Speed Active (Enabled) : " +
			"8G-Gen 3 (8G-Gen 3)\nLink Width Active (Enabled) : 2X (8X)\n", "fail NIC a"},
		"bare link lines": {"LnkCap: Speed 8GT/s, Width x8\nLnkSta: Speed 8GT/s, Width x2\n",
			"warn PCI device at an unknown address"},
		"quoted and grepped":  {"> > hca_id: a\n> >   state: PORT_DOWN (1)\n", "fail a port 1"},
		"device cut":          {"hca_id: a\n  fw_ver: 1.2\n", "warn a"},
		"two nodes, no names": {"link a/1 state DOWN\nlink a/1 state ACTIVE\n", "warn a port 1"},
		"loop":                {"mlx5_7 2: INIT 200 Gb/sec (4X HDR) InfiniBand\n", "fail mlx5_7 port 1"},
		"two GID tables":      {gids + "3 ::ffff:a00:1 v2\n" + gids + "9 ::ffff:a00:2 v2\n", "warn GID rows of all ports"},
		"iblinkinfo -l": {`0x1 " a" 3 1[ ] ==( 1X 10.0 Gbps Active/ LinkUp)==> 0x2 4 9[ ] "s" ( )` + "\n" +
			`0x2 "s" 4 8[ ] ==( Down/ Polling)==> [ ] "" ( )`, "fail a port 1"},
		"ibnetdiscover -p": {"CA 3 1 0x1 4x HDR - SW 9 1 0x9 ( 'a' - 's' )\n" +
			"CA 4 1 0x2 4x QDR - SW 9 2 0x9 ( 'b' - 's' )\nSW 9 3 0x9 4x SDR 's'\n", "fail b port 1"},
		"peer memory": {"nvidia-peermem nv_get_p2p_free_callback:1 invalid context\n", "warn nvidia-peermem"},
		"boot":        {adapter + "firmware version: 1\n", ""},
		"empty cage":  {adapter + "firmware version: 1\n" + adapter + "Cable unplugged\n", "warn 0000:07:00.0"},
		"cable pulled": {adapter + "firmware version: 1\n" + adapter + "Cable plugged\n" + adapter +
			"Cable unplugged\n", "fail 0000:07:00.0"},
		"driver does not start": {adapter + "mlx5_init_one failed\n", "fail 0000:07:00.0"},
		"new complaint":         {adapter + "e0: Link down\n" + adapter + "knitting failed\n", "unknown kernel log"},
		"mild, then grave":      {"EDAC MC2: 1 CE\nEDAC MC2: 1 UE\n", "warn MC2; fail MC2"},
		"off the bus":           {"NVRM: GPU at 0000:07:00.0 has fallen off the bus\n", "fail GPU 0000:07:00"},
		"new warning":           {rank + "out of wool\n", "warn NCCL"},
		"named status":          {rank + "Got completion from peer 10.0.0.9<1> with status=IBV_WC_RETRY_EXC_ERR(12)\n", "fail 10.0.0.9"},
		"cause and consequence": {rank + "socketStartConnect: Connect to a<1> failed : connection abort\n" + rank +
			"Connection closed by remote peer b<2>\n", "unknown b; fail n1 a"},
		"not the limit":        {rank + "ibv_reg_mr failed with error Bad address\n", "fail n1 ibv_reg_mr"},
		"ibportstate":          {info + "4X\n# MLNX ext Port info: Lid 8 port 2\nLinkSpeedActive:...0x00\n", ""},
		"ibportstate, narrow":  {info + "1X\n", "fail Lid 8 port 2"},
		"ibportstate, fixed":   {info + "1X\n" + info + "4X\n", ""},
		"ibportstate, slow":    {info + "4X\nLinkSpeedExtSupported:...53.125 Gbps\n", "warn Lid 8 port 2"},
		"one rail of eight":    {rails + "hca_id: r7\n sys_image_guid: 4\n state: PORT_DOWN\n link_layer: Ethernet\n", "fail r7 port 1"},
		"seven desktop cards":  {cards, "warn GPUs"},
		"desktop without ECC":  {"GPU 00000000:07:00.0\n Product Name : GeForce\n ECC Mode\n  Current : Disabled\n", ""},
		"second matrix":        {pair + lost, "fail GPU 3 of matrix 2"},
		"matrix in a long log": {lost + strings.Repeat(strings.Repeat("z ", 500)+"\n", 1100), "fail GPU 3"},
		"uneven board":         {"GPU0 GPU1 GPU2\nGPU0 X PHB NODE\nGPU1 PHB X NODE\nGPU2 NODE NODE X\n", ""},
		"card without partner": {"GPU0 GPU1 GPU2\nGPU0 X NV4 PHB\nGPU1 NV4 X PHB\nGPU2 PHB PHB X\n", "warn topology"},
		"dcgmi nvlink -e":      {"| NVLINK Error Counts |\n| GPU 5 |\n| Link 2 | |\n| -> Replay Error | 31 |\n", "unknown GPU 5"},
		"a line for each node": {"n1: link a/1 state ACTIVE\nn2: link a/1 state DOWN\n", "fail a port 1"},
		"JSON behind names": {"n1: {\"result\": {\"output\":\nn2: -\nn1: {\"Operational Info\": {\"State\": " +
			"\"Polling\", \"Physical state\": \"Polling\"}}}}\n", "fail port; unknown its output"},
		"slot in JSON": {`{"result":{"output":{"PCIe Operational (Enabled) Info":` +
			`{"Link Speed Active (Enabled)":"8G (8G)","Link Width Active (Enabled)":"8X (8X)"}}}}`, ""},
		"df -T":                {"shm tmpfs 9G 0 9G 0% /dev/shm\n", ""},
		"routing tables":       {"10.7.0.0/16 dev a table 7\n10.7.0.0/16 dev b table 8\n", ""},
		"default route only":   {"default via 10.7.0.1 dev a\n", ""},
		"setting in YAML":      {"- name: NCCL_IB_DISABLE\n  value: '1'\nNET/IB : No device found\n", "warn NCCL_IB_DISABLE"},
		"setting in Python":    {"env['NCCL_IB_DISABLE'] = '1'\nNET/IB : No device found\n", "warn NCCL_IB_DISABLE"},
		"no plugin, clean end": {"unable to load libnccl-net.so\nvia NET/IB/1/GDRDMA\nNCCL INFO socket.cc:9 -> 3\nAbort COMPLETE\n", ""},
		"/dev/kmsg":            {"6,1,2,-;nvidia-nvlink: ready\n", ""},
		"one late command":     {late, "warn 0000:07:00.0"},
		"many late commands":   {late + late + late, "fail 0000:07:00.0"},
		"tasks of srun":        {"1: link a/1 state ACTIVE\n0: link a/1 state DOWN\n", "fail a port 1"},
		"lost in a long log": {strings.Repeat("n1:5:6 [0] NCCL INFO a\nn2:5:6 [0] NCCL INFO a\n", 5) + rank +
			"Connection closed by remote peer n3<2>\n", "fail n3; unknown the job"},
		"names of no series":   {"ash: a port 1 ==> e0 (Up)\nelm: a port 1 ==> e0 (Down)\n", "warn a port 1"},
		"times in front":       {"2031-01-02T03:04:05.6Z link a/1 state DOWN\n", "fail a port 1"},
		"tags of mpirun":       {"[1,0]<stdout>:link a/1 state DOWN\n", "fail a port 1"},
		"indented query":       {"  GPU 00000000:07:00.0\n   Product Name : L4\n   Persistence Mode : Disabled\n", "warn GPU 0"},
		"host, then container": {"tmpfs 9G 0 9G 0% /dev/shm\nshm 4096 0 4096 0% /dev/shm\n", "warn /dev/shm"},
		"df -i":                {"tmpfs 9G 0 9G 0% /dev/shm\nInodes Mounted on\ntmpfs 2M 1 2M 1% /dev/shm\n", ""},
		"matrix in Markdown":   {strings.ReplaceAll(lost, " ", " | "), "fail GPU 3"},
		"matrix in CSV":        {"," + strings.ReplaceAll(lost, " ", ","), "fail GPU 3"},
	} {
		var got []string
		found := Judge(c.text, 0)
		for _, f := range found {
			if f.Verdict != record.Pass && f.Verdict != record.NA {
				got = append(got, string(f.Verdict)+" "+f.Subject)
			}
		}
		if len(found) == 0 || strings.Join(got, "; ") != c.want {
			t.Errorf("%s: %q of %d findings, want %q", name, got, len(found), c.want)
		}
	}
}
