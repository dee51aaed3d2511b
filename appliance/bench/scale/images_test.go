//go:build system

package scale

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// How many times the CPU time of 0.5.0 this build may need.
const (
	importTarget  = 0.85
	prepareTarget = 0.45
)

var rawImage = flag.String("image", "", "the raw disk for BenchmarkImages (default: build Debian 12)")

// storedImage holds the properties of an image that must not depend on the binary.
type storedImage struct {
	Digest      string `json:"digest"`
	SizeBytes   uint64 `json:"size_bytes"`
	StoredBytes uint64 `json:"stored_bytes"`
}

// BenchmarkImages compares the CPU time of the client and the node with 0.5.0, for an import and for a preparation.
func BenchmarkImages(b *testing.B) {
	if *oldBinary == "" {
		b.Fatal("specify the 0.5.0 binary: make bench-images OLD=BINARY")
	}
	runBinary(b, *oldBinary, "version") // a wrong path should fail before the images are made
	testkit.Need(b, "qemu-img")
	binaries := []string{program(b), *oldBinary}
	debian := *rawImage
	if debian == "" {
		debian = testkit.Made(b, "build/images/debian-12.raw")
	}
	var table comparison
	defer table.report(b)
	compareImports(b, &table, binaries, debian)
	comparePreparations(b, &table, binaries, debian)
}

func compareImports(t testing.TB, table *comparison, binaries []string, debian string) {
	file := toQcow2(t, debian, "-c")
	var first storedImage
	for round := range 3 {
		for column, binary := range binaries {
			n := startBinary(t, binary, filepath.Join(t.TempDir(), "data"))
			img, cpu := n.imageCommand(nil, "import", file, "--name", "debian-12")
			n.kill()
			table.add(column, "import a compressed qcow2: CPU time", cpu, "s", importTarget)
			if round == 0 && column == 0 {
				first = img
			}
			if img != first {
				t.Errorf("%s imported %+v, want %+v", binary, img, first)
			}
		}
	}
}

func comparePreparations(t testing.TB, table *comparison, binaries []string, debian string) {
	raw := filepath.Join(t.TempDir(), "var.raw")
	runBinary(t, binaries[0], "image", "prepare", debian, "--var", "--output", raw)
	file := toQcow2(t, raw)

	// No two preparations give the same disk, because filesystems record times. So the disk that this build
	// uploads is kept, and 0.5.0 imports it for the comparison.
	work := t.TempDir()
	t.Setenv("TMPDIR", work)
	uploaded := filepath.Join(work, "uploaded.raw")
	keepDisk := func() {
		testkit.Until(t, "the preparation has created its disk", func() bool {
			found, _ := filepath.Glob(filepath.Join(work, "lpmos-prepare-*", "image.raw")) // the pattern is valid
			return len(found) == 1 && os.Link(found[0], uploaded) == nil
		})
	}
	prepare := func(column int, meanwhile func()) (*node, storedImage) {
		n := startBinary(t, binaries[column], filepath.Join(t.TempDir(), "data"))
		n.imageCommand(nil, "import", file, "--name", "var")
		img, cpu := n.imageCommand(meanwhile, "prepare", "var", "--kernel-args", "iommu=pt")
		table.add(column, "add a kernel argument to a --var image: CPU time", cpu, "s", prepareTarget)
		return n, img
	}
	_, got := prepare(0, keepDisk)
	old, _ := prepare(1, nil)
	want, _ := old.imageCommand(nil, "import", toQcow2(t, uploaded), "--name", "reference")
	if got != want {
		t.Errorf("this build stored the prepared disk as %+v, but 0.5.0 as %+v", got, want)
	}
}

func toQcow2(t testing.TB, raw string, options ...string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "disk.qcow2")
	args := append([]string{"convert", "-f", "raw", "-O", "qcow2"}, options...)
	out, err := exec.Command("qemu-img", append(args, raw, file)...).CombinedOutput()
	if err != nil {
		t.Fatalf("qemu-img: %v: %s", err, out)
	}
	return file
}

// imageCommand runs "lpmos image" with the node's binary, and calls meanwhile unless it is nil. It returns the image,
// and the CPU seconds of the node, the client and the client's child processes.
func (n *node) imageCommand(meanwhile func(), args ...string) (storedImage, float64) {
	n.t.Helper()
	cmd := exec.CommandContext(n.t.Context(), n.cmd.Path, append([]string{"image", "--json"}, args...)...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // lets it unmount the image
	cmd.Env = append(os.Environ(), "LPMOS_DATA_DIR="+n.data)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	before := n.cores()
	err := cmd.Start()
	if err != nil {
		n.t.Fatal(err)
	}
	if meanwhile != nil {
		meanwhile()
	}
	err = cmd.Wait()
	if err != nil {
		n.t.Fatalf("%s: %v\n%s", cmd, err, &stderr)
	}
	nodeCPU := n.cores() - before
	clientCPU := (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
	var img storedImage
	err = json.Unmarshal(stdout.Bytes(), &img)
	if err != nil || img.Digest == "" || img.StoredBytes == 0 {
		n.t.Fatalf("%s printed %q, want an image: %v", cmd, &stdout, err)
	}
	fmt.Printf("%s %s: client %.1f s, node %.1f s, %+v\n", filepath.Base(n.cmd.Path), args[0], clientCPU, nodeCPU, img)
	return img, clientCPU + nodeCPU
}
