package appliance

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cavaliergopher/cpio"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/images/iso9660"
	"github.com/lpmos/lpmos/netboot/bootfile"
)

// oneFile is a store of one file.
type oneFile struct{ io.ReaderAt }

func (f oneFile) OpenFile(context.Context, string) (io.ReaderAt, error) { return f, nil }
func (f oneFile) Whole(string) bool                                     { return true }
func (f oneFile) Available(context.Context, string) bool                { return true }

// isoOf returns a stored image of files with these contents.
func isoOf(t *testing.T, files map[string]string) (oneFile, int64) {
	t.Helper()
	testkit.Need(t, "xorriso")
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, "tree", name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	out := filepath.Join(dir, "x.iso")
	if said, err := exec.Command("xorriso", "-as", "mkisofs", "-quiet", "-r", "-o", out, filepath.Join(dir, "tree")).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, said)
	}
	b, err := os.ReadFile(out)
	if err != nil {
		t.Fatal(err)
	}
	return oneFile{bytes.NewReader(b)}, int64(len(b))
}

// An installer fetches files by their paths in its image. Nobody can fetch a file that no profile
// names.
func TestWhatLiesInAnImageIsServed(t *testing.T) {
	t.Parallel()
	store, length := isoOf(t, map[string]string{".treeinfo": "[general]", "Packages/l/libstdc++-11.4.1-3.el9.x86_64.rpm": "a package"})
	node := consensustest.Node(t)
	digest := strings.Repeat("cc", 32)
	consensustest.Propose[any](t, node, fleet.RaiseLevel{Level: fleet.Level})
	consensustest.Propose[*fleet.Profile](t, node, fleet.PutProfile{Profile: fleet.Profile{Name: "rocky", Kind: fleet.ProfileKernel, Args: "inst.stage2={{tree:installer.iso}}",
		Kernel: &fleet.ProfileFile{Name: "vmlinuz", Digest: strings.Repeat("aa", 32), SizeBytes: 9},
		Files:  []fleet.ProfileFile{{Name: "installer.iso", Digest: digest, SizeBytes: uint64(length)}}}})
	adapter := profileAdapter{node, store, time.Now, nil}
	for path, want := range map[string]string{".treeinfo": "[general]", "Packages/l/libstdc++-11.4.1-3.el9.x86_64.rpm": "a package"} {
		f, size, err := adapter.File(t.Context(), digest, path)
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		if got, err := io.ReadAll(io.NewSectionReader(f, 0, size)); err != nil || string(got) != want {
			t.Errorf("%s: %q, %v", path, got, err)
		}
	}
	if _, size, err := adapter.File(t.Context(), digest, ""); err != nil || size != length {
		t.Errorf("the whole image has %d bytes, %v", size, err)
	}
	for _, c := range [][2]string{{digest, "none"}, {digest, "Packages"}, {strings.Repeat("bb", 32), ".treeinfo"}, {strings.Repeat("aa", 32), "x"}} {
		if _, _, err := adapter.File(t.Context(), c[0], c[1]); !errors.Is(err, bootfile.ErrNoBootFile) {
			t.Errorf("%s of %.4s: %v", c[1], c[0], err)
		}
	}
}

// An installer that looks for its disc in memory finds it there, with its own answers in it.
func TestAnImageGoesIntoMemoryWithItsAnswers(t *testing.T) {
	t.Parallel()
	store, length := isoOf(t, map[string]string{"boot/linux26": "a kernel", ".cd-info": "x"})
	node := consensustest.Node(t)
	m := profileMachine(t, node)
	consensustest.Propose[any](t, node, fleet.RaiseLevel{Level: fleet.Level})
	file := func(name, digit string, size int64) fleet.ProfileFile {
		return fleet.ProfileFile{Name: name, Digest: strings.Repeat(digit, 64), SizeBytes: uint64(size)}
	}
	kernel := file("linux26", "a", 9)
	consensustest.Propose[*fleet.Profile](t, node, fleet.PutProfile{Profile: fleet.Profile{Name: "pve", Kind: fleet.ProfileKernel, Kernel: &kernel,
		Initrds: []fleet.ProfileFile{file("initrd.img", "b", 9), file("proxmox.iso", "c", length)}, Answers: []fleet.AnswerFile{{Name: "answer.toml", Text: "fqdn = {{name}}"}}}})
	consensustest.Propose[*fleet.Machine](t, node, fleet.AskBoot{ID: "w1", MachineID: m.ID, Profile: "pve", Token: "tok1", By: "ann"})
	b := asFirmwareWith(t, node, profileMAC, store)
	if got, want := b.script(), "initrd --name initrd1 http://10.77.0.1:80/boot/answer/tok1/proxmox.iso || goto local\n"; !strings.Contains(got, want) {
		t.Fatalf("it is told\n%s\nwant\n%s", got, want)
	}
	archive := cpio.NewReader(strings.NewReader(b.get("/boot/answer/tok1/proxmox.iso")))
	header, err := archive.Next()
	if err != nil || header.Name != "proxmox.iso" {
		t.Fatalf("the initramfs begins with %+v, %v", header, err)
	}
	disc, err := io.ReadAll(archive)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := archive.Next(); err != io.EOF {
		t.Errorf("behind the image is %v", err)
	}
	image, err := iso9660.Open(bytes.NewReader(disc), int64(len(disc)))
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"answer.toml": "fqdn = sn1", "boot/linux26": "a kernel"} {
		if got, err := image.ReadFile(name, 1<<20); err != nil || string(got) != want {
			t.Errorf("%s in it: %q, %v", name, got, err)
		}
	}
	if got := b.get("/boot/answer/tok2/proxmox.iso"); strings.Contains(got, "CD001") {
		t.Error("it is given to another, too")
	}
}
