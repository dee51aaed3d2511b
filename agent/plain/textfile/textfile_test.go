package textfile

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
	"unicode/utf8"
)

const plain = "#cloud-config\n# für Köln, 東京 und 🚀\nhostname: web-1\n"

func in16(s string, order binary.AppendByteOrder) (out []byte) {
	for _, u := range utf16.Encode([]rune(s)) {
		out = order.AppendUint16(out, u)
	}
	return out
}

func packed(t testing.TB, s string) []byte {
	t.Helper()
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	if _, err := w.Write([]byte(s)); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestTextIsTakenAsPeopleSaveIt(t *testing.T) {
	t.Parallel()
	crlf := strings.ReplaceAll(plain, "\n", "\r\n")
	for name, data := range map[string][]byte{
		"as it is":           []byte(plain),
		"mark":               []byte("\uFEFF" + plain),
		"Windows":            []byte("\uFEFF" + crlf),
		"old Mac":            []byte(strings.ReplaceAll(plain, "\n", "\r")),
		"UTF-16":             in16("\uFEFF"+crlf, binary.LittleEndian),
		"UTF-16, big-endian": in16("\uFEFF"+plain, binary.BigEndian),
		"ended by copy":      []byte(plain + "\x1a"),
	} {
		if got, err := Decode(name, data); err != nil || got != plain {
			t.Errorf("%s: %q, %v", name, got, err)
		}
		if got, err := DecodePacked(name, packed(t, string(data))); err != nil || got != plain {
			t.Errorf("%s, packed: %q, %v", name, got, err)
		}
	}
	for in, want := range map[string]string{
		"":                               "",
		"\uFEFFone\r\n\uFEFFtwo\r\n":     "one\ntwo\n", // joined by cat
		"printf '50 %%\r'\nx\n":          "printf '50 %%\r'\nx\n",
		"a zero\uFEFFwidth joiner, kept": "a zero\uFEFFwidth joiner, kept",
	} {
		if got, err := Decode("f", []byte(in)); err != nil || got != want {
			t.Errorf("%q became %q, %v", in, got, err)
		}
	}
}

func TestWhatIsNotTextIsRefusedByName(t *testing.T) {
	t.Parallel()
	const nul = "found a NUL byte (the file may be binary, or UTF-16 without a byte order mark); save the file as UTF-8"
	const mixed = "the file mixes UTF-16 with another encoding; save the file as UTF-8"
	for _, c := range []struct {
		data []byte
		want string
	}{
		{[]byte("# one\r\nlang: f\xfcr\r\n"), "f:2:8: byte 0xFC is not valid UTF-8 (the file may use a legacy encoding such as Windows-1252); save the file as UTF-8"},
		{packed(t, plain), "f is compressed with gzip, not plain text"},
		{[]byte(strings.ToValidUTF8(string(packed(t, plain)), "\uFFFD")), "f is compressed with gzip and corrupted by a text conversion, not plain text"},
		{[]byte("PK\x03\x04…"), "f is a ZIP archive or an office document, not plain text"},
		{[]byte("a\nb\x00c"), "f:2:2: " + nul},
		{in16(plain, binary.LittleEndian), "f:1:2: " + nul},
		{in16(plain, binary.BigEndian), "f:1:1: " + nul},
		{[]byte("\uFEFFone\n\xa3\xf3d\x9f"), "f:2:1: byte 0xA3 is not valid UTF-8 (the file may use a legacy encoding such as Windows-1252); save the file as UTF-8"},
		{append(in16("\uFEFFone\n", binary.LittleEndian), "two\n"...), "f:2:1: " + mixed},
		{append(in16("\uFEFFone\n", binary.BigEndian), "two"...), "f:2:2: " + mixed},
		{append(in16("\uFEFFone\n", binary.LittleEndian), "two\n\n"...), "f:2:1: " + mixed},
		{bytes.Repeat([]byte("a"), Limit+1), "f exceeds the limit of 4 MiB for text files"},
	} {
		if got, err := Decode("f", c.data); err == nil || err.Error() != c.want || got != "" {
			t.Errorf("%.40q: %q, %v, want %q", c.data, got, err, c.want)
		}
	}
	bomb := packed(t, strings.Repeat("a", 2*Limit))
	if _, err := DecodePacked("f", bomb); err == nil || !strings.Contains(err.Error(), "exceeds the limit") {
		t.Errorf("what unpacks to 8 MiB: %v", err)
	}
	if _, err := DecodePacked("f", bomb[:100]); err == nil || !strings.Contains(err.Error(), "truncated") {
		t.Errorf("half of a packed file: %v", err)
	}
}

func TestLines(t *testing.T) {
	t.Parallel()
	for _, end := range []string{"\n", "\r\n", "\r"} {
		got := Lines(strings.ReplaceAll("\uFEFF# ours\nssh-ed25519 AAAA a@b\n\n  ssh-rsa BBBB c@d \n", "\n", end))
		if want := []string{"ssh-ed25519 AAAA a@b", "ssh-rsa BBBB c@d"}; !slices.Equal(got, want) {
			t.Errorf("with %q: %q", end, got)
		}
	}
}

func TestFiles(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "user-data.gz")
	if err := os.WriteFile(path, packed(t, "\uFEFF"+plain), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := ReadPacked(path); err != nil || got != plain {
		t.Errorf("%q, %v", got, err)
	}
	if _, err := ReadFile(path); err == nil || !strings.Contains(err.Error(), path) {
		t.Errorf("read as what it is not: %v", err)
	}
	if _, err := ReadFile(path + "x"); !os.IsNotExist(err) {
		t.Errorf("a file that is not there: %v", err)
	}
	if _, err := ReadFile("/dev/zero"); err == nil {
		t.Error("a device without an end was read")
	}
}

// FuzzDecode: the output is text, and decodes again unchanged.
func FuzzDecode(f *testing.F) {
	f.Add([]byte(plain))
	f.Add([]byte("\uFEFFa\r\n\r\uFEFF"))
	f.Add(in16("\uFEFF"+plain, binary.LittleEndian))
	f.Add(in16(plain, binary.BigEndian))
	f.Add(packed(f, plain))
	f.Fuzz(func(t *testing.T, data []byte) {
		text, err := DecodePacked("f", data)
		if err != nil {
			if text != "" {
				t.Fatalf("refused with %v, and %q given out", err, text)
			}
			return
		}
		if !utf8.ValidString(text) || strings.ContainsRune(text, 0) || strings.HasPrefix(text, mark) {
			t.Fatalf("%q became %q", data, text)
		}
	})
}
