package settings

import (
	"cmp"
	"testing"
)

// An empty value means that the text stays.
var spellings = map[string]string{
	"480GB": "480GB-480GB", "480 GB": "480GB-480GB", "size=480GB": "size=480GB-480GB", "Size == 1.92 TB": "size=1.92TB-1.92TB",
	"<= 1TB": "<=1TB", "ssd< 1 TB": "ssd <1TB", "size >= 400 GB": "size>=400GB", "400 GB - 1 TB": "400GB-1TB", "<= 1XB": "<=1XB",
	"hdd,4TB": "hdd 4TB-4TB", "not 4TB not 8TB": "not 4TB-4TB not 8TB-8TB",
	`model="EVO 500 GB" < 1TB`: `model="EVO 500 GB" <1TB`, "model=480GB 1TB": "model=480GB 1TB-1TB",
	"ssd <1TB": "", "0480G": "", "21474836B": "", "480000M": "", "SSD-480GB": "", "480GB-A": "", "QM 480 G": "", "1,92 TB": "",
	"100G,200G": "", "480GB,S1": "", "/dev/sda": "", `model="x`: "", "480G,B": "",
}

func TestSizesAreSpelledForTheLog(t *testing.T) {
	t.Parallel()
	for text, want := range spellings {
		got := AsDiskRule(text)
		if got != cmp.Or(want, text) {
			t.Errorf("%q becomes %q", text, got)
		}
	}
}

func FuzzAsDiskRule(f *testing.F) {
	for text := range spellings {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got := AsDiskRule(text)
		if CheckDisk(text) == nil && got != text && (IsDiskRule(text) || !IsDiskRule(got)) {
			t.Errorf("%q becomes %q", text, got)
		}
	})
}
