package disk

import (
	"strings"
	"testing"
)

func FuzzBootCSV(f *testing.F) {
	f.Add([]byte("\xff\xfes\x00,\x00R\x00,\x00,\x00T\x00\r\x00\n\x00"))
	f.Add([]byte("\xfe\xff\x00a\x00,\x00b\x00,\x00c\x00,\x00d\x00\n\x00,\x00\n"))
	f.Add([]byte("shimx64.efi,debian"))
	f.Add([]byte{0xff, 0xfe, 0})
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, l := range parseBootCSV(b) {
			if l.Path == "" || strings.ContainsAny(l.Path, "/\\\r\n,") || strings.Contains(l.Args, ",") {
				t.Errorf("%q gives %+v", b, l)
			}
		}
		if n := len(decodeCSV(b)); n > 2*len(b) {
			t.Errorf("%d bytes become %d", len(b), n)
		}
	})
}
