package measure

import (
	"testing"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/accept"
	"busbw/coordinator/settings"
	"busbw/reports/record"
)

// In a manifest without a revision, this buffer size would count as the default of an early release.
func TestNewManifestIsNotMigrated(t *testing.T) {
	const size = "4194304"
	v := settings.Variant{Name: settings.BaseName, Settings: map[string]string{ncclenv.BuffSizeName: size}}
	m, dir := Manifest{Format: 1, Launches: 1, Variants: []settings.Variant{v, v}}, t.TempDir()
	if err := m.write(dir); err != nil {
		t.Fatal(err)
	}
	got, err := ReadManifest(dir)
	if err != nil {
		t.Fatal(err)
	}
	if got.Revision != record.Revision || got.Variants[0].Settings[ncclenv.BuffSizeName] != size {
		t.Errorf("revision %d, settings %v", got.Revision, got.Variants[0].Settings)
	}
}

func TestNewReportHasARevision(t *testing.T) {
	if got := accept.Judge(accept.Input{Nodes: []string{"a"}}).Revision; got != record.Revision {
		t.Errorf("revision %d, want %d", got, record.Revision)
	}
}
