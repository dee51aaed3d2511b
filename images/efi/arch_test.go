package efi

import (
	"bytes"
	"compress/gzip"
	"crypto/rand"
	"debug/pe"
	"testing"
)

func header(marks map[int]string) []byte {
	b := make([]byte, 1<<20)
	_, _ = rand.Read(b[archHeadBytes:]) // so that the packed file is longer than what is read
	for at, mark := range marks {
		copy(b[at:], mark)
	}
	return b
}

func packed(b []byte) []byte {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, _ = w.Write(b)
	_ = w.Close()
	return out.Bytes()
}

func TestTheArchitectureOfAKernel(t *testing.T) {
	t.Parallel()
	arm := header(map[int]string{0x38: "ARM\x64"})
	for name, c := range map[string]struct {
		file []byte
		want string
	}{
		"bzImage":                  {header(map[int]string{0x202: "HdrS"}), "amd64"},
		"32-bit bzImage with stub": {header(map[int]string{0: "MZ", 60: "\x80", 0x80: "PE\x00\x00\x4c\x01", 0x202: "HdrS"}), "amd64"},
		"arm64 Image":              {arm, "arm64"},
		"packed arm64 Image":       {packed(arm), "arm64"},
		"EFI program":              {program(pe.IMAGE_FILE_MACHINE_ARM64), "arm64"},
		"RISC-V EFI program":       {program(pe.IMAGE_FILE_MACHINE_RISCV64), "riscv64"},
		"POWER":                    {header(map[int]string{0: "\x7fELF", 18: "\x15"}), "ppc64le"},
		"PE header beyond the end": {header(map[int]string{0: "MZ", 60: "\xff\xff\xff\xff"}), ""},
		"text":                     {[]byte("a kernel"), ""},
	} {
		if got := ArchOf(bytes.NewReader(c.file)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func FuzzArchOf(f *testing.F) {
	f.Add(program(pe.IMAGE_FILE_MACHINE_AMD64))
	f.Add(packed(program(pe.IMAGE_FILE_MACHINE_ARM64)))
	f.Fuzz(func(t *testing.T, file []byte) {
		got := ArchOf(bytes.NewReader(file))
		isPacked := bytes.HasPrefix(file, []byte("\x1f\x8b"))
		if len(file) <= archHeadBytes && !isPacked && ArchOf(bytes.NewReader(packed(file))) != got {
			t.Errorf("got %q, and another architecture for the same file packed", got)
		}
	})
}
