package imagetest

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cavaliergopher/cpio"
)

// CPIO returns an archive in which each file contains its name.
func CPIO(t testing.TB, names ...string) []byte {
	var out bytes.Buffer
	w := cpio.NewWriter(&out)
	for _, name := range names {
		err := w.WriteHeader(&cpio.Header{Name: name, Mode: 0o644, Size: int64(len(name))})
		if err != nil {
			t.Fatal(err)
		}
		_, _ = w.Write([]byte(name))
	}
	_ = w.Close()
	return out.Bytes()
}

// LinkedFor returns a program that needs an x86-64 level, such as v3. It needs gcc.
func LinkedFor(t testing.TB, level string) []byte {
	program := filepath.Join(t.TempDir(), "program")
	gcc := exec.Command("gcc", "-xc", "-", "-Wl,-z,ibt,-z,x86-64-"+level, "-o", program)
	gcc.Stdin = strings.NewReader("int main() {}")
	said, _ := gcc.CombinedOutput()
	content, err := os.ReadFile(program)
	if err != nil {
		t.Skipf("needs a gcc that can link programs for x86-64: %s", said)
	}
	return content
}
