package install

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/luks"
	"github.com/lpmos/lpmos/agent/tpm"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// The partitions of an encryptingImage. The encrypted ones begin and end inside chunks.
const (
	homeAt, homeBytes             = 13 * mib, 5 * mib
	secretRootAt, secretRootBytes = 22 * mib, 17 * mib

	inRoot, inUserData = "a secret in the root", "a secret in the user data"
	testRecoveryKey    = "cbde fghi jkln rtuv vutr nlkj ihgf edbc"
	testTPMPassphrase  = "what the TPM would return"
)

// encryptingImage has an ESP, and partitions 2 and 3 to encrypt. The root has a chunk of zeros, and two equal chunks.
// Without placeholders, it is a plain image with the same data.
func encryptingImage(t testing.TB, sector int, placeholders bool) []byte {
	t.Helper()
	const size = 40 * mib
	parts := []disk.Partition{
		{Kind: disk.TypeESP, Unique: disk.MakeGUID("esp"), Start: espAt, Size: espBytes},
		{Kind: disk.TypeLinux, Unique: disk.MakeGUID("home"), Start: homeAt, Size: homeBytes},
		{Kind: disk.TypeLinux, Unique: disk.MakeGUID("root"), Start: secretRootAt, Size: secretRootBytes},
	}
	if placeholders {
		for _, at := range []int64{homeAt, secretRootAt} {
			parts = append(parts, disk.Partition{Kind: disk.TypeHeaderPlaceholder, Unique: volumeUUID(at), Label: wire.HeaderLabel,
				Start: at - wire.HeaderBytes, Size: wire.HeaderBytes})
		}
	}
	table, err := disk.NewGPT(size, int64(sector), disk.MakeGUID("image"), []byte("boot code"), parts)
	must(t, err)
	esp, err := disk.MakeFAT(espBytes-wire.MirrorRoom, sector, 0, "ESP", 1, nil)
	must(t, err)
	image := make([]byte, size)
	copy(image, table.Head)
	copy(image[table.BackupOff:], table.Backup)
	copy(image[espAt:], esp)
	noise(image[homeAt:homeAt+homeBytes], 1)
	noise(image[secretRootAt:24*mib], 2)
	for _, at := range []int{24 * mib, 32 * mib} {
		copy(image[at:], bytes.Repeat([]byte(inRoot), 1000))
	}
	return image
}

func volumeUUID(at int64) disk.GUID { return disk.MakeGUID(fmt.Sprint("volume at ", at)) }

// encrypting approves an encryptingImage for all disks: one, or two as a mirror.
func (s *server) encrypting(src *memSource) wire.Grant {
	g := s.plain(src)
	g.Plan.FirstBoot.UserData = "#cloud-config\n# " + inUserData + "\n"
	g.Plan.Encryption = &wire.Encryption{Partitions: []int{2, 3}}
	root := wire.SeedStart(s.disks[0].SizeBytes, "gpt", 0) - secretRootAt
	g.Plan.Layout.Grow = &wire.Growth{Partition: 3, FromBytes: secretRootBytes, ToBytes: root}
	if len(s.disks) > 1 {
		g.Plan.AlsoErase = []wire.PlanDisk{s.disks[1].planned()}
		g.Plan.Storage = &wire.Storage{Mirror: &wire.Mirror{Second: s.disks[1].ID(), Arrays: []wire.SystemArray{
			{Name: "esp", Partition: 1}, {Name: "home", Partition: 2}, {Name: "root", Partition: 3},
		}}}
	}
	return g
}

func withKeys(opt Options) Options {
	opt.TPMSlot = func() (luks.Slot, error) { return luks.Slot{Passphrase: testTPMPassphrase}, nil }
	opt.RecoveryKey = func(context.Context) (string, error) { return testRecoveryKey, nil }
	return opt
}

func (s *server) installEncrypted(g wire.Grant, src Source) error {
	return Run(s.t.Context(), withKeys(s.options(g, src)))
}

func cryptsetup(t *testing.T, passphrase string, args ...string) string {
	t.Helper()
	cmd := exec.Command(tool(t, "cryptsetup"), append([]string{"--batch-mode", "--disable-locks", "--key-file=-"}, args...)...)
	cmd.Stdin = strings.NewReader(passphrase)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("cryptsetup %v: %v\n%s", args, err, out)
	}
	return string(out)
}

// volumeFile copies a partition to a file.
func volumeFile(t *testing.T, d *cachedDisk, number int) string {
	t.Helper()
	p, file := d.partition(number), filepath.Join(t.TempDir(), "volume")
	must(t, os.WriteFile(file, d.bytes(p.Start, p.Size), 0o600))
	return file
}

// decrypted is what cryptsetup makes of a partition. It needs no device mapper to decrypt a file in place.
func decrypted(t *testing.T, d *cachedDisk, number int) []byte {
	t.Helper()
	file := volumeFile(t, d, number)
	cryptsetup(t, testTPMPassphrase, "open", "--test-passphrase", "--key-slot=1", file)
	cryptsetup(t, testRecoveryKey, "reencrypt", "--decrypt", "--key-slot=0", "--force-offline-reencrypt", "--header", file+".header", file)
	plain, err := os.ReadFile(file)
	must(t, err)
	return plain
}

func volumeKey(t *testing.T, d *cachedDisk, number int) string {
	t.Helper()
	_, key, found := strings.Cut(cryptsetup(t, testRecoveryKey, "luksDump", "--dump-volume-key", volumeFile(t, d, number)), "MK dump:")
	if !found {
		t.Fatal("cryptsetup shows no volume key")
	}
	return key
}

func seedNumber(d *cachedDisk) int {
	parts := d.table().Partitions
	return parts[slices.IndexFunc(parts, func(p disk.Partition) bool { return p.Label == disk.SeedName })].Number
}

// secretsOn lists the secrets that anybody can read on the disk.
func secretsOn(d *cachedDisk) (found []string) {
	raw := d.bytes(0, d.Size())
	for _, secret := range []string{inRoot, inUserData, testRecoveryKey, testTPMPassphrase} {
		if bytes.Contains(raw, []byte(secret)) {
			found = append(found, secret)
		}
	}
	return found
}

// checkDecrypts compares each disk with the image.
func checkDecrypts(t *testing.T, s *server, image []byte) {
	t.Helper()
	home := image[homeAt:][:homeBytes]
	if len(s.disks) > 1 {
		home = home[:homeBytes-wire.MirrorRoom] // the array's metadata follows
	}
	for _, d := range s.disks {
		if !bytes.HasPrefix(decrypted(t, d, 2), home) || !bytes.HasPrefix(decrypted(t, d, 3), image[secretRootAt:][:secretRootBytes]) {
			t.Errorf("%s does not decrypt to the image", d.Name)
		}
		seed, err := disk.Open(bytes.NewReader(decrypted(t, d, seedNumber(d))), 0, seedBytes-seedHeaderBytes).FAT()
		must(t, err)
		userData, err := seed.ReadFile("user-data", mib)
		if err != nil || seed.Label() != SeedLabel || !bytes.Contains(userData, []byte(inUserData)) {
			t.Errorf("the seed of %s has the user data %q: %v", d.Name, userData, err)
		}
		if found := secretsOn(d); found != nil {
			t.Errorf("%s shows %q", d.Name, found)
		}
	}
}

func TestCryptsetupDecryptsAnInstall(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	for _, sector := range []int{512, 4096} {
		for _, sizes := range [][]int64{{56 * mib}, {56 * mib, 60 * mib}} {
			t.Run(fmt.Sprint(sector, "-", len(sizes)), func(t *testing.T) {
				t.Parallel()
				image := encryptingImage(t, sector, true)
				src, s := newSource(t, image, sector), newServer(t, sector, sizes...)
				must(t, s.installEncrypted(s.encrypting(src), src))
				checkDecrypts(t, s, image)
				first := s.disks[0]
				says(t, cryptsetup(t, "", "luksUUID", volumeFile(t, first, 3)), volumeUUID(secretRootAt).String())
				says(t, cryptsetup(t, "", "luksUUID", volumeFile(t, first, seedNumber(first))), disk.SeedVolumeUUID(volumeUUID(homeAt)).String())
				if len(first.table().Partitions) != 4 || first.partition(3).End() != first.partition(seedNumber(first)).Start {
					t.Errorf("the partitions are %+v", first.table().Partitions)
				}
			})
		}
	}
}

func TestAPlainInstallShowsWhatAnEncryptedOneHides(t *testing.T) {
	t.Parallel()
	src, s := newSource(t, encryptingImage(t, 512, false), 512), newServer(t, 512, 56*mib)
	g := s.encrypting(src)
	g.Plan.Encryption = nil
	must(t, s.install(g, src))
	if found := secretsOn(s.disks[0]); !slices.Equal(found, []string{inRoot, inUserData}) {
		t.Fatalf("the plain install shows %q", found)
	}
	// The old install has the same chunks at the same places, and none may be kept.
	src = newSource(t, encryptingImage(t, 512, true), 512)
	must(t, s.installEncrypted(s.encrypting(src), src))
	if found := secretsOn(s.disks[0]); found != nil {
		t.Errorf("the encrypted install shows %q", found)
	}
}

func TestNoTwoVolumesShareAKey(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	src, keys := newSource(t, encryptingImage(t, 512, true), 512), map[string]bool{}
	for range 2 {
		s := newServer(t, 512, 56*mib)
		must(t, s.installEncrypted(s.encrypting(src), src))
		for _, number := range []int{2, 3, seedNumber(s.disks[0])} {
			keys[volumeKey(t, s.disks[0], number)] = true
		}
	}
	if len(keys) != 6 {
		t.Errorf("two machines with three volumes each have %d keys", len(keys))
	}
}

func TestAnEncryptedInstallResumesAfterAPowerCut(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	image := encryptingImage(t, 512, true)
	src := newSource(t, image, 512)
	for name, cutAt := range map[string]func(off int64, p []byte) bool{
		"in the data":      func(off int64, _ []byte) bool { return off == 24*mib },
		"in a header":      func(off int64, p []byte) bool { return off == secretRootAt-wire.HeaderBytes && p[0] == 'L' },
		"before the table": func(off int64, p []byte) bool { return off == 512 && p[0] == 'E' },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newServer(t, 512, 56*mib, 56*mib)
			g := s.encrypting(src)
			s.cut = func(_ *cachedDisk, off int64, p []byte) bool { return cutAt(off, p) }
			if s.installEncrypted(g, src) == nil {
				t.Fatal("the power did not fail")
			}
			s.restart(rand.New(rand.NewPCG(testkit.Seed(t), 0)))
			if found := slices.Concat(secretsOn(s.disks[0]), secretsOn(s.disks[1])); found != nil {
				t.Errorf("the unfinished disks show %q", found)
			}
			must(t, s.installEncrypted(g, src))
			checkDecrypts(t, s, image)
		})
	}
}

func TestTheHalvesOfAnEncryptedMirrorAreEqual(t *testing.T) {
	t.Parallel()
	src, s := newSource(t, encryptingImage(t, 512, true), 512), newServer(t, 512, 56*mib, 60*mib)
	s.disks[1].soil(0xbb)
	g := s.encrypting(src)
	must(t, s.installEncrypted(g, src))
	a, b := s.disks[0], s.disks[1]
	for number, n := range map[int]int64{2: wire.HeaderBytes + homeBytes - mib, 3: wire.HeaderBytes + secretRootBytes, seedNumber(a): seedBytes} {
		if !bytes.Equal(a.bytes(a.partition(number).Start, n), b.bytes(b.partition(number).Start, n)) {
			t.Errorf("the halves of partition %d differ", number)
		}
	}
	found := b.found()
	if c := found.Contents; c.Marker == nil || c.Marker.TaskID != g.TaskID || !slices.Equal(c.Local, []string{"luks"}) || len(found.Arrays) != 3 {
		t.Errorf("the inventory finds %+v", found)
	}
	if found.UUIDs[2].UUID != volumeUUID(secretRootAt).String() {
		t.Errorf("the inventory finds the UUIDs %v", found.UUIDs)
	}
	// Unlike the journal's, the marker in the header outlives a new bootloader.
	a.plant(0, []byte("another boot code"))
	if a.found().Contents.Marker == nil {
		t.Error("the marker is lost with the boot code")
	}
	if err := s.installEncrypted(g, src); !errors.Is(err, ErrInstalled) {
		t.Errorf("the same grant again: %v", err)
	}
}

func TestClevisUnlocksAnInstall(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	testkit.Need(t, "cryptsetup", "clevis-luks-pass", "clevis-decrypt-tpm2")
	device := testkit.NewTPM(t)
	src, s := newSource(t, encryptingImage(t, 512, true), 512), newServer(t, 512, 56*mib)
	opt := withKeys(s.options(s.encrypting(src), src))
	opt.TPMSlot = func() (luks.Slot, error) {
		conn := device.Dial()
		defer func() { _ = conn.Close() }()
		return tpm.NewSlot(conn)
	}
	must(t, Run(t.Context(), opt))
	for _, number := range []int{3, seedNumber(s.disks[0])} {
		file := volumeFile(t, s.disks[0], number)
		passphrase, err := device.Command(tool(t, "clevis"), "luks", "pass", "-d", file, "-s", "1").Output()
		must(t, err)
		cryptsetup(t, string(passphrase), "open", "--test-passphrase", file)
		must(t, device.Command("tpm2", "flushcontext", "--transient-object").Run())
	}
}

func TestAnEncryptedInstallNeverBecomesAPlainOne(t *testing.T) {
	t.Parallel()
	encrypting, plain := newSource(t, encryptingImage(t, 512, true), 512), newSource(t, encryptingImage(t, 512, false), 512)
	failing := func(context.Context) (string, error) { return "", &wire.TaskError{Code: wire.CodeInternal} }
	for name, c := range map[string]struct {
		src     *memSource
		plan    func(*wire.Plan)
		options func(*Options)
		code    string
	}{
		"a plain plan":     {src: encrypting, code: wire.CodeImageError, plan: func(p *wire.Plan) { p.Encryption = nil }},
		"fewer partitions": {src: encrypting, code: wire.CodeImageError, plan: func(p *wire.Plan) { p.Encryption.Partitions = []int{3} }},
		"a plain image":    {src: plain, code: wire.CodeImageError},
		"no partitions":    {src: plain, code: wire.CodeImageError, plan: func(p *wire.Plan) { p.Encryption.Partitions = nil }},
		"data in the root": {src: encrypting, code: wire.CodeImageError, plan: func(p *wire.Plan) { p.FirstBoot.Root = &wire.IgnitionPlace{Partition: 3} }},
		"no TPM":           {src: encrypting, code: wire.CodeTPM, options: func(o *Options) { o.TPMSlot = nil }},
		"no recovery key":  {src: encrypting, code: wire.CodeInternal, options: func(o *Options) { o.RecoveryKey = failing }},
		"an empty key": {src: encrypting, code: wire.CodeInternal, options: func(o *Options) {
			o.RecoveryKey = func(context.Context) (string, error) { return "", nil }
		}},
		"an owned TPM": {src: encrypting, code: wire.CodeTPM, options: func(o *Options) {
			o.TPMSlot, o.RecoveryKey = func() (luks.Slot, error) { return luks.Slot{}, tpm.ErrOwned }, failing
		}},
	} {
		s := newServer(t, 512, 56*mib)
		g := s.encrypting(c.src)
		if c.plan != nil {
			c.plan(&g.Plan)
		}
		opt := withKeys(s.options(g, c.src))
		if c.options != nil {
			c.options(&opt)
		}
		var refused *wire.TaskError
		err := Run(t.Context(), opt)
		if !errors.As(err, &refused) || refused.Code != c.code || !refused.Untouched || s.writes != 0 {
			t.Errorf("%s: %v, after %d writes", name, err, s.writes)
		}
	}
}

func TestAPlainInstallLeavesTheTPMAlone(t *testing.T) {
	t.Parallel()
	src, s := newSource(t, encryptingImage(t, 512, false), 512), newServer(t, 512, 56*mib)
	opt := withKeys(s.options(s.plain(src), src))
	opt.TPMSlot = func() (luks.Slot, error) { return luks.Slot{}, errors.New("the TPM was used") }
	must(t, Run(t.Context(), opt))
}

func TestPeersGetTheImageFromAnEncryptedDisk(t *testing.T) {
	t.Parallel()
	image := encryptingImage(t, 512, true)
	src, s := newSource(t, image, 512), newServer(t, 512, 56*mib)
	in := newInstaller(withKeys(s.options(s.encrypting(src), src)))
	must(t, in.run(t.Context()))
	in.fetch.stop()
	must(t, in.readChunk(6, func(raw []byte) error {
		if digest(raw) != src.man.Chunks[6] {
			return errors.New("the chunk is not the image's")
		}
		return nil
	}))
}
