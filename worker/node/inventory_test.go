package node

import (
	"maps"
	"testing"
	"testing/fstest"

	"busbw/reports/record"
)

func TestInventory(t *testing.T) {
	root := fstest.MapFS{"proc/sys/kernel/osrelease": {Data: []byte("6.8.0\n")}}
	for name, firmware := range map[string]string{"mlx5_0": "28.39.1002", "mlx5_1": "28.36.1010"} {
		root["sys/class/infiniband/"+name+"/hca_type"] = &fstest.MapFile{Data: []byte("MT4129\n")}
		root["sys/class/infiniband/"+name+"/fw_ver"] = &fstest.MapFile{Data: []byte(firmware + "\n")}
	}
	want := map[string]string{
		record.ItemKernel: "6.8.0", record.ItemGPU: "2 × H100", record.ItemNIC: "2 × ConnectX-7 MT4129",
		record.ItemFirmware: "1 × 28.36.1010, 1 × 28.39.1002",
	}
	if got := Inventory(root, []string{"H100", "H100"}); !maps.Equal(got, want) {
		t.Errorf("got %q, expected %q", got, want)
	}
}

func TestIdentify(t *testing.T) {
	root := fstest.MapFS{}
	for name, text := range map[string]string{
		"dmi/id/product_serial": "S4711", "dmi/id/chassis_serial": "Default string",
		"infiniband/a/ports/1/gids/0": "fe80:0000:0000:0000:08a2:e103:0000:0100", "infiniband/a/ports/1/link_layer": "InfiniBand",
		"infiniband/b/ports/1/gids/0": "fe80:0000:0000:0000:0000:0000:0000:0000", "infiniband/b/ports/1/link_layer": "InfiniBand",
	} {
		root["sys/class/"+name] = &fstest.MapFile{Data: []byte(text + "\n")}
	}
	got := record.Topology{NICs: []record.NIC{{Name: "a"}, {Name: "b"}}}
	identify(root, &got)
	if got.SystemSerial != "S4711" || got.ChassisSerial != "" || got.NICs[0].PortGUIDs[1] != "0x08a2e10300000100" || got.NICs[1].PortGUIDs != nil {
		t.Errorf("got %+v", got)
	}
}
