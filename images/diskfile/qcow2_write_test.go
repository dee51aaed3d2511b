package diskfile

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestQEMUAcceptsAWrittenQcow2(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "qemu-img")
	dir := t.TempDir()
	source, raw := sparseDisk(t, dir)
	var out bytes.Buffer
	err := WriteQcow2(&out, bytes.NewReader(raw), int64(len(raw)), []int64{0, 3 << 20, 8 << 20, 9 << 20, 33 << 20, 41 << 20})
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, "disk.qcow2")
	err = os.WriteFile(path, out.Bytes(), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"check", "-f", "qcow2", path}, {"compare", "-f", "raw", "-F", "qcow2", source, path}} {
		message, err := exec.Command("qemu-img", args...).CombinedOutput()
		if err != nil {
			t.Errorf("qemu-img %v: %v: %s", args, err, message)
		}
	}
	got, _, _ := readAll(t, path, 4<<20)
	if !bytes.Equal(got, raw) {
		t.Errorf("read a different disk of %d bytes, want the original of %d", len(got), len(raw))
	}
}

func TestWriteQcow2FailsInsteadOfLosingData(t *testing.T) {
	t.Parallel()
	disk := bytes.NewReader(make([]byte, ClusterBytes+1))
	err := WriteQcow2(io.Discard, disk, 2*ClusterBytes, []int64{0, ClusterBytes})
	if !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("a disk that is shorter than its size: got %v, want io.ErrUnexpectedEOF", err)
	}
	err = WriteQcow2(io.Discard, disk, MaxWriteBytes+1, []int64{0})
	if err == nil {
		t.Error("a disk that needs a second L2 table: got no error")
	}
}
