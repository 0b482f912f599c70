package textio

import (
	"strings"
	"testing"
	"testing/iotest"

	"golang.org/x/text/encoding/charmap"
)

func recoded(t *testing.T, text string) (got, warnings string) {
	t.Helper()
	in, err := New(iotest.HalfReader(strings.NewReader(text)), "f")
	if err != nil {
		t.Fatal(err)
	}
	clean, err := in.All(1 << 20)
	if err != nil {
		t.Fatal(err)
	}
	return string(clean), strings.Join(append(in.TakeWarnings(), ""), "\n")
}

func TestCodePages(t *testing.T) {
	const western = "München,Köln,48.1\nMünchen,Orléans,48.2\nKöln,Málaga,24.1\n"
	const russian = "узел,Москва-1,Новосибирск,48.1\nПропускная способность\nМосква-1,Казань,24\n"
	for _, c := range []struct {
		page *charmap.Charmap
		text string
	}{
		{charmap.Windows1252, western}, {charmap.CodePage850, western}, {charmap.Macintosh, western},
		{charmap.Windows1251, russian}, {charmap.KOI8R, russian}, {charmap.CodePage866, russian},
		{charmap.MacintoshCyrillic, russian}, {charmap.ISO8859_5, russian},
		{charmap.Windows1251, "Сервер,ГБ/с\n"}, {charmap.Macintosh, "münchen"},
		{charmap.Windows1252, "5 µs"}, {charmap.Windows1252, "a – b"},
	} {
		saved, err := c.page.NewEncoder().String(c.text)
		if err != nil {
			t.Fatal(err)
		}
		if got, warnings := recoded(t, saved); got != c.text || warnings != "" {
			t.Errorf("%s: %q, %s", c.page, got, warnings)
		}
		mixed := "time µs\n" + saved // of two files, joined
		if got, _ := recoded(t, mixed); got != "time µs\n"+c.text {
			t.Errorf("%s behind UTF-8: %q", c.page, got)
		}
	}
}

// An uncertain code page gives exactly one warning.
func TestUncertainCodePage(t *testing.T) {
	for _, text := range []string{
		"K\x9aln,a\nK\x9aln,b\n",              // ö of a Mac, š of Windows
		"\xbd\xda\xb5\xe31,\xbd\xda\xb5\xe32", // Chinese
	} {
		got, warnings := recoded(t, text)
		if strings.Count(warnings, "\n") != 1 || !strings.Contains(warnings, "save the text as UTF-8") {
			t.Errorf("%q became %q: %q", text, got, warnings)
		}
	}
}
