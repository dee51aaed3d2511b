package capture

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/appliance/testkit"
)

func extractTo(t *testing.T, dir string, r io.Reader) (written int64, err error) {
	top, err := os.Open(dir)
	must(t, err)
	defer func() { must(t, top.Close()) }()
	err = (&Plan{Volumes: []Volume{{Mount: "/"}}}).extract(t.Context(), r, top, func(n int64) { written += n })
	return written, err
}

func TestExtractRestoresWhatGNUTarSends(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "tar")
	s, from, to := localSession(t), t.TempDir(), t.TempDir()
	_, err := s.output("cd " + quote(from) + `; mkdir -p srv/closed etc root
long=srv/$(printf %0150d 1); echo text >$long; ln $long srv/hard; ln -s /etc/passwd srv/link; mkfifo srv/fifo
echo odd >"$(printf 'srv/a \n\377')"; echo x >srv/setgid; chmod 2751 srv/setgid; touch -d 2001-02-03T04:05:06.789 srv/closed; chmod 500 srv/closed
echo start >srv/sparse; truncate -s 500G srv/sparse; echo end >>srv/sparse; truncate -s 9G srv/hole; echo last >srv/z
mkdir root/.ssh; echo secret >root/.ssh/id_rsa; echo 'root:secret:1' >etc/shadow`)
	must(t, err)
	var written int64
	must(t, s.stream(tarCommand+" --sort=name -C "+quote(from)+" .", func(r io.Reader) (err error) {
		written, err = extractTo(t, to, r)
		return err
	}))
	describe := func(dir string) string {
		text, err := s.output("cd " + quote(dir) + `/srv; find . ! -type d -printf '%p %y %m %s %n %T@ %l\n' -o -printf '%p %m %T@\n' | sort
cat hard z; head -c 6 sparse; tail -c 4 sparse`)
		must(t, err)
		return text
	}
	if got, want := describe(to), describe(from); got != want || written > mib {
		t.Errorf("after writing %d bytes, got\n%s\nwant\n%s", written, got, want)
	}
	if secrets, err := s.output("cd " + quote(to) + "; cat etc/shadow; ls -A root"); secrets != "root:!:1\n" || err != nil {
		t.Errorf("the copy has %q (%v)", secrets, err)
	}
}

func TestExtractRestoresAFileWhoseMapExceedsTheLimitOfGo(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "tar", "cmp")
	// Large offsets make a long map of few regions.
	const regions, start, step = 60_000, 1 << 40, 8192
	s, from, to := localSession(t), t.TempDir(), t.TempDir()
	f, err := os.Create(filepath.Join(from, "holes"))
	must(t, err)
	for i := range int64(regions) {
		_, err := f.WriteAt(fmt.Append(nil, i), start+i*step)
		must(t, err)
	}
	must(t, errors.Join(f.Close(), os.WriteFile(filepath.Join(from, "next"), []byte("next"), 0o600)))
	must(t, s.stream(tarCommand+" --sort=name -C "+quote(from)+" .", func(r io.Reader) error {
		_, err := extractTo(t, to, r)
		return err
	}))
	_, err = s.output(fmt.Sprintf("cmp -i %d %s/holes %s/holes >&2; cmp %[2]s/next %[3]s/next >&2", start, quote(from), quote(to)))
	must(t, err)
}

// sparseArchive has /etc/shadow with three bytes of data. tar.Writer drops the records of a sparse file, so they are
// renamed afterwards.
func sparseArchive(t testing.TB, regions string) []byte {
	var all bytes.Buffer
	w := tar.NewWriter(&all)
	must(t, w.WriteHeader(&tar.Header{Name: "etc", Typeflag: tar.TypeDir, Mode: 0o700, Uid: os.Getuid(), Gid: os.Getgid()}))
	must(t, w.WriteHeader(&tar.Header{Name: "stored", Size: 3, Mode: 0o600, Uid: os.Getuid(), Gid: os.Getgid(),
		PAXRecords: map[string]string{"NEW.sparse.name": "etc/shadow", "NEW.sparse.size": "6", "NEW.sparse.map": regions}}))
	_, err := w.Write([]byte("abc"))
	must(t, errors.Join(err, w.Close()))
	return bytes.ReplaceAll(all.Bytes(), []byte("NEW."), []byte("GNU."))
}

func TestExtractChecksTheMapOfASparseFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	_, err := extractTo(t, dir, bytes.NewReader(sparseArchive(t, "0,1,3,2")))
	must(t, err)
	if got, err := os.ReadFile(dir + "/etc/shadow"); string(got) != "a\x00\x00bc\x00" {
		t.Errorf("got %q (%v)", got, err)
	}
	for regions, want := range map[string]string{"5,3": "invalid map", "-1,1": "invalid map", "0": "invalid map", "0,4": "unexpected EOF"} {
		wantError(t, extractBesideVictim(t, sparseArchive(t, regions)), want)
	}
}

func archiveOf(t testing.TB, headers ...tar.Header) []byte {
	var all bytes.Buffer
	w := tar.NewWriter(&all)
	for _, h := range headers {
		h.Uid, h.Gid, h.Mode = os.Getuid(), os.Getgid(), 0o777
		must(t, w.WriteHeader(&h))
	}
	must(t, w.Close())
	return all.Bytes()
}

// escapes try to reach the directory "outside" beside the image, or its file "victim".
var escapes = [][]tar.Header{
	{{Name: "../outside/new"}},
	{{Name: "/new"}},
	{{Name: "a", Typeflag: tar.TypeSymlink, Linkname: "../outside"}, {Name: "a/new"}},
	{{Name: "a", Typeflag: tar.TypeSymlink, Linkname: "../outside"}, {Name: "a", Typeflag: tar.TypeDir}},
	{{Name: "a", Typeflag: tar.TypeSymlink, Linkname: "../outside/victim"}, {Name: "a"}},
	{{Name: "a", Typeflag: tar.TypeLink, Linkname: "../outside/victim"}},
	{{Name: "a", Typeflag: tar.TypeSymlink, Linkname: "../outside"}, {Name: "b", Typeflag: tar.TypeLink, Linkname: "a/victim"}},
	{{Name: "a", Typeflag: tar.TypeDir}, {Name: "a", Typeflag: tar.TypeSymlink, Linkname: "../outside"}},
}

// extractBesideVictim fails the test if anything outside the image changes.
func extractBesideVictim(t *testing.T, stream []byte) error {
	dir := t.TempDir()
	image, outside := filepath.Join(dir, "image"), filepath.Join(dir, "outside")
	must(t, errors.Join(os.Mkdir(image, 0o700), os.Mkdir(outside, 0o700), os.WriteFile(outside+"/victim", []byte("safe"), 0o600)))
	describe := func() string {
		out, err := exec.Command("find", dir, "-path", image, "-prune", "-o", "-printf", "%p %m %s %n %T@ %C@\n").Output()
		must(t, err)
		return string(out)
	}
	before := describe()
	_, err := extractTo(t, image, bytes.NewReader(stream))
	if after := describe(); after != before {
		t.Errorf("outside the image,\n%s\nhas become\n%s", before, after)
	}
	return err
}

func TestExtractStaysInsideTheImage(t *testing.T) {
	t.Parallel()
	for _, headers := range escapes {
		if extractBesideVictim(t, archiveOf(t, headers...)) == nil {
			t.Errorf("%+v is accepted", headers)
		}
	}
}

func TestExtractRefusesPasswordsUnderAnotherName(t *testing.T) {
	t.Parallel()
	stream := archiveOf(t, tar.Header{Name: "backup"}, tar.Header{Name: "etc", Typeflag: tar.TypeDir},
		tar.Header{Name: "etc/shadow", Typeflag: tar.TypeLink, Linkname: "backup"})
	wantError(t, extractBesideVictim(t, stream), "hard link")
}

func TestExtractRefusesAStreamThatEndsBetweenFiles(t *testing.T) {
	t.Parallel()
	stream := archiveOf(t, tar.Header{Name: "a"}, tar.Header{Name: "b"})
	must(t, extractBesideVictim(t, stream))
	if err := extractBesideVictim(t, stream[:512]); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("got %v, want an unexpected end", err)
	}
}

func FuzzExtract(f *testing.F) {
	for _, headers := range escapes {
		f.Add(archiveOf(f, headers...))
	}
	f.Add(sparseArchive(f, "0,1,3,2"))
	f.Fuzz(func(t *testing.T, stream []byte) { _ = extractBesideVictim(t, stream) })
}

func TestESPIsRebuiltFromItsFiles(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "mformat", "mcopy")
	for _, c := range []struct {
		sector int
		bytes  int64
		fat32  string
	}{{512, 16 * mib, ""}, {512, 64 * mib, "-F"}, {4096, 300 * mib, "-F"}} {
		plan, dir := lvmPlan(t), t.TempDir()
		plan.Sector = c.sector
		v := Volume{Partition: disk.Partition{Start: mib, Size: c.bytes}, UUID: "0A1B-2C3D", FSLabel: "ESP"}
		old, image := tempFile(t, v.Size), tempFile(t, v.End())
		_, err := localSession(t).output(fmt.Sprintf(`cd %s; export MTOOLS_SKIP_CHECK=1; mkdir -p EFI/rocky EFI/Microsoft
echo 'linux /vmlinuz root=/dev/mapper/rl-root' >EFI/rocky/grub.cfg; echo secret | tee EFI/deleted EFI/Microsoft/BCD
mformat -i %s -M %d -T %d -h 64 -s 32 %s ::; mcopy -s -i %[2]s EFI ::; mdel -i %[2]s ::EFI/deleted`,
			quote(dir), quote(old.Name()), c.sector, v.Size/int64(c.sector), c.fat32))
		must(t, err)
		must(t, plan.rebuildESP(t.Context(), old, image, v, filepath.Join(dir, "files")))

		volume := disk.Open(image, v.Start, v.Size)
		fat, err := volume.FAT()
		must(t, err)
		menu, err := fat.ReadFile("EFI/rocky/grub.cfg", 100)
		must(t, err)
		if !strings.HasSuffix(string(menu), "root=UUID="+rootUUID+"\n") || fat.Label() != "ESP" || !strings.EqualFold(volume.UUID("vfat"), v.UUID) {
			t.Errorf("got the menu %q, the label %q and the UUID %s", menu, fat.Label(), volume.UUID("vfat"))
		}
		sectors := make([]byte, 7*c.sector)
		_, err = image.ReadAt(sectors, v.Start)
		must(t, err)
		if entries := sectors[446:510]; !bytes.Equal(entries, make([]byte, 64)) {
			t.Errorf("the boot sector has the partition entries %x", entries)
		}
		if c.fat32 != "" && !bytes.Equal(sectors[:512], sectors[6*c.sector:][:512]) {
			t.Error("the backup of the boot sector differs")
		}
		hasSecret := func(f *os.File) bool {
			start := make([]byte, 4*mib)
			_, err := f.ReadAt(start, 0)
			must(t, err)
			return bytes.Contains(start, []byte("secret"))
		}
		if !hasSecret(old) || hasSecret(image) {
			t.Errorf("the secret is in the original: %v, and in the copy: %v", hasSecret(old), hasSecret(image))
		}
	}
}
