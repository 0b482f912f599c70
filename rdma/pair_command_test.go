package rdma

import (
	"testing"
	"time"
)

func TestCommand(t *testing.T) {
	b := make([]byte, commandSize)
	for _, o := range []command{
		{commandTest, Test{Write, false, true, 65536, 1000}, sendTime{}, 0x8001}, {commandTest, Test{SendRecv, true, false, 1, 1}, sendTime{}, 0},
		{kind: commandReady}, {kind: commandDone, sent: sendTime{took: 3 * time.Second, unseen: time.Second}}, {kind: commandEnd},
	} {
		o.encode(b)
		if got, err := parseCommand(b, 65536); err != nil || got != o {
			t.Errorf("%+v, %v; want %+v", got, err, o)
		}
	}
	for name, o := range map[string]command{
		"longer than the buffer": {kind: commandTest, test: Test{Write, false, false, 65537, 1}},
		"no size":                {kind: commandTest, test: Test{Write, false, false, 0, 1}},
		"no messages":            {kind: commandTest, test: Test{Write, false, false, 8, 0}},
		"absurdly many":          {kind: commandTest, test: Test{Write, false, false, 8, maxCount + 1}},
		"unknown verb":           {kind: commandTest, test: Test{7, false, false, 8, 1}}, "unknown kind": {kind: 9},
		"latency both ways": {kind: commandTest, test: Test{Write, true, true, 8, 1}},
	} {
		o.encode(b)
		if got, err := parseCommand(b, 65536); err == nil {
			t.Errorf("%s: taken as %+v", name, got)
		}
	}
	if _, err := parseCommand(b[:31], 65536); err == nil {
		t.Error("31 bytes were taken")
	}
}

func FuzzParseCommand(f *testing.F) {
	b := make([]byte, commandSize)
	command{commandTest, Test{Write, false, true, 65536, 1000}, sendTime{}, 0x8001}.encode(b)
	f.Add(b)
	f.Fuzz(func(t *testing.T, b []byte) {
		o, err := parseCommand(b, 4096)
		if err == nil && o.kind == commandTest && (o.test.Size < 1 || o.test.Size > 4096 || o.test.Count < 1) {
			t.Fatalf("%+v", o)
		}
	})
}
