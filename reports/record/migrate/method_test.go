package migrate

import (
	"testing"

	"busbw/reports/record"
)

func TestOnlyTodaysMethodIsContinued(t *testing.T) {
	for version, isSame := range map[string]bool{
		"89571d8": false, "133c6168-dirty": false, "1234567": false, "dev": false, // 0.1 to 0.3
		"0.4.0+9bd7c39f": false, "0.4": false, "0.9+a5fd8815": false, "0.12+bede2c93": false, "0.12": false,
		"0.14+6a148078": false, "0.14": false, "0.15+1234567": true, "0.15": true, "0.100": true, "1.0": true,
		"v0.15-vendor": true, "": true, // the stamp of a packager, and none
	} {
		r := record.Result{Source: "busbw " + version}
		if err := CheckMethodOf(&r); (err == nil) != isSame {
			t.Errorf("%q: %v", version, err)
		}
	}
}
