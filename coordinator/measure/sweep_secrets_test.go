package measure

import (
	"testing"

	"busbw/coordinator/settings"
)

// Releases up to 0.13 redacted the query of a URL, but not its path.
func TestASecretIsRestoredWhicheverReleaseRedactedIt(t *testing.T) {
	const url = "https://host/a1b2c3d4e5?sig=1"
	for stored, want := range map[string]string{
		"https://host/(redacted)?(redacted)":  url,
		"https://host/a1b2c3d4e5?(redacted)":  url,
		"https://other/(redacted)?(redacted)": "https://other/(redacted)?(redacted)",
		"https://host/f6e5d4c3b2?sig=2":       "https://host/f6e5d4c3b2?sig=2",
	} {
		var m Manifest
		m.Variants = []settings.Variant{{Settings: map[string]string{"FI_HOOK": stored}}}
		m.RestoreSecrets(map[string]string{"FI_HOOK": url})
		if got := m.Variants[0].Settings["FI_HOOK"]; got != want {
			t.Errorf("%s became %s, expected %s", stored, got, want)
		}
	}
}
