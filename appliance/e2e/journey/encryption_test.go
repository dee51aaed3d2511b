//go:build system

package journey

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	secretInRoot     = "default_user:" // of /etc/cloud/cloud.cfg
	secretInUserData = "a secret in the user data"
)

// withTPM also gives the processor AES instructions, which every server has. Linux expects PCLMULQDQ beside them.
func withTPM(o lab.Options) lab.Options {
	o.TPM, o.CPUModel = true, testkit.GuestCPU+",+aes,+pclmulqdq"
	return o
}

// appliance/testkit/fixtures.mk prepares the image with --encrypt, --mirror and one --split.
//
//tier:full-debian
func TestAnEncryptedMirrorBootsWithoutInput(t *testing.T) {
	t.Parallel()
	image := builtImage(t, "trixie-encrypted")
	s, disks := newMirrored(t, withTPM(secureBoot), image, 5<<30, 5<<30)
	s.wantVerdict(finding.WillComeBack, "")
	waiting := len(s.console(s.name))
	s.installEncrypted("--mirror", "--fast-boot", "--confirm", "2")
	s.notThroughFirmware(s.name, waiting)
	s.checkEncrypted("/", "/home")
	s.expect("od -An -tu1 -j4 /sys/firmware/efi/efivars/SecureBoot-* | xargs; lsblk -snro TYPE $(findmnt -no SOURCE /) | head -n 2 | xargs", "1\ncrypt raid1")
	s.expect("[ $(findmnt -bno SIZE /) -gt 3500000000 ] || df /", "")
	s.awaitStorage(types.StorageWhole)
	s.booted("a fast boot")

	s.root("update-grub")
	s.root("mdadm --wait /dev/md[0-9]* || true")
	s.root("update-initramfs -u")
	s.shutDown()
	s.checkSecretsHidden(image, disks...)
	s.startWith(disks...)
	s.checkEncrypted("/", "/home")
	s.booted("after update-initramfs")

	// swtpm locks after three. The last cut also takes a disk.
	for range 4 {
		s.cutPowerOfTPM()
		line := s.lines(s.name)
		s.powerOn(s.name)
		s.waitSerial(s.name, `Linux version`, line)
		s.waitSerial(s.name, `systemd\[1\]`, line)
	}
	s.cutPowerOfTPM()
	s.startWith(disks[1])
	s.checkEncrypted("/", "/home")
	s.awaitStorage(types.StorageDegraded, disks[0].Serial)
	s.booted("five power cuts, and one disk removed")
}

//tier:full-debian
func TestAnEncryptedDracutImageBoots(t *testing.T) {
	t.Parallel()
	image := builtImage(t, "dracut-encrypted")
	s, disks := newMirrored(t, withTPM(lab.Options{}), image, 3<<30)
	s.installEncrypted("--confirm", "1")
	s.checkEncrypted("/")
	s.expect("[ $(findmnt -bno SIZE /) -gt 2000000000 ] || df /", "")
	s.shutDown()
	s.checkSecretsHidden(image, disks...)
}

// debian-12 has a fixed boot menu, and a BIOS finds /boot by its partition number.
//
//tier:full-debian
func TestAnEncryptedServerIsRecoveredWithItsKey(t *testing.T) {
	t.Parallel()
	s, disks := newMirrored(t, withTPM(lab.Options{}), quickImage(t, "debian-12-encrypted", "4"), 3<<30)
	s.installEncrypted("--confirm", "1")
	s.checkEncrypted("/")
	s.shutDown()
	s.booted("the first boot")

	s.recoverWithNewTPM(s.keyFromBackup(), 2)
	s.startWith(disks...)
	s.checkEncrypted("/")
	s.shutDown()
	s.booted("with the new TPM")

	s.run(s.lpmos("machine", "boot", s.id, "rescue"))
	line := s.lines(s.name)
	s.powerOn(s.name)
	s.waitSerial(s.name, `rescue:.*#`, line)
	s.do(s.c.Type(s.ctx, s.name, "cryptsetup open /dev/vda4 root && mount /dev/mapper/root /mnt && cat /mnt/etc/secret\n"))
	s.waitSerial(s.name, `Enter passphrase`, line)
	s.do(s.c.Type(s.ctx, s.name, s.recoveryKey()+"\n"))
	s.waitSerial(s.name, secretInUserData, line)
}

// installEncrypted returns when the OS has reported its first boot.
func (s *mirrored) installEncrypted(flags ...string) {
	s.t.Helper()
	userData := filepath.Join(s.t.TempDir(), "user-data")
	s.do(os.WriteFile(userData, []byte("#cloud-config\nwrite_files: [{path: /etc/secret, content: "+secretInUserData+"}]\n"), 0o600))
	id := s.approveBy(append([]string{"install", s.id, "--image", "debian", "--ssh-keys", s.key.file + ".pub", "--user-data", userData}, flags...)...)
	s.until(id, "completes", completed)
	s.until(id, "comes up", cameUp)
}

// checkEncrypted holds that these filesystems are on dm-crypt, and that cloud-init has found its data in this boot too.
func (s *mirrored) checkEncrypted(mounts ...string) {
	s.t.Helper()
	for _, path := range mounts {
		s.expect("lsblk -dno TYPE $(findmnt -no SOURCE "+path+")", "crypt")
	}
	s.expect("cloud-init status --wait | tail -n 1; cloud-id; systemctl --failed --no-legend; cat /etc/secret", "status: done\nnocloud\n"+secretInUserData)
}

// checkSecretsHidden also searches the image, to show that the search can find something.
func (s *mirrored) checkSecretsHidden(image string, disks ...lab.Disk) {
	s.t.Helper()
	shows := func(file string) bool {
		// With -z, a run of zeros is not one long line.
		grep := exec.Command("grep", "-qazF", "-e", secretInRoot, "-e", secretInUserData, file)
		grep.Env = []string{"LC_ALL=C"}
		_ = grep.Run()
		if grep.ProcessState.ExitCode() > 1 {
			s.t.Fatalf("grep cannot search %s", file)
		}
		return grep.ProcessState.Success()
	}
	if !shows(image) {
		s.t.Error("the search finds nothing in the image")
	}
	for _, d := range disks {
		if shows(d.Path) {
			s.t.Errorf("disk %s shows a secret", d.Serial)
		}
	}
}

// cutPowerOfTPM switches the machine off. It checks that the TPM counts this cut as a failed attempt, and no earlier one.
func (s *mirrored) cutPowerOfTPM() {
	s.t.Helper()
	s.do(s.c.PowerOff(s.ctx, s.name))
	twin := testkit.CopyTPM(s.t, s.state().Machines[0].TPMState())
	out := s.run(twin.Command("tpm2", "getcap", "properties-variable"))
	if !strings.Contains(out, "TPM2_PT_LOCKOUT_COUNTER: 0x1\n") {
		s.t.Errorf("after a power cut, the TPM should count one failure:\n%s", out)
	}
}

func (s *mirrored) recoveryKey() string {
	s.t.Helper()
	out, err := s.lpmos("machine", "recovery-key", s.id).Output()
	s.do(err)
	key, _, _ := strings.Cut(string(out), "\n")
	return key
}

// keyFromBackup loses the node's whole data directory but for a copy of its secret, and restores it.
func (s *mirrored) keyFromBackup() string {
	s.t.Helper()
	node, dir := s.state().Nodes[0], s.t.TempDir()
	data := filepath.Join(node.Dir, "data")
	backup, passphrase, secret := filepath.Join(dir, "backup.age"), filepath.Join(dir, "passphrase"), filepath.Join(dir, "secret")
	s.do(os.WriteFile(passphrase, []byte("quartz-lantern-meadow-cobalt"), 0o600))
	s.run(s.lpmos("backup", backup, "--passphrase-file", passphrase))
	s.do(s.c.KillNode(s.ctx, node.Name, false))
	s.do(shell(`cp "$1/trust/secret" "$2"; rm -r "$1"`, data, secret))
	// This command runs outside the rack's network, and without --force it would dial the old node's address there.
	s.run(exec.CommandContext(s.ctx, thisBuild(s.t), "restore", backup, "--force",
		"--data-dir", data, "--passphrase-file", passphrase, "--secret", secret))
	s.do(s.c.StartNode(s.ctx, node.Name))
	s.await("the restored node answers", func() bool { return s.lpmos("machine", "show", s.id).Run() == nil })
	return s.recoveryKey()
}

// recoverWithNewTPM types the key for each volume, after one typing error, and then follows the manual.
func (s *mirrored) recoverWithNewTPM(key string, volumes int) {
	s.t.Helper()
	s.do(os.RemoveAll(s.state().Machines[0].TPMState()))
	line := s.lines(s.name)
	s.powerOn(s.name)
	for prompt := range 1 + volumes {
		line = s.waitSerial(s.name, `Please unlock disk`, line).Line + 1
		typed := key
		if prompt == 0 {
			typed = "not the key"
		}
		s.do(s.c.Type(s.ctx, s.name, typed+"\n"))
	}
	s.waitSerial(s.name, ` login:`, line)
	s.awaitLogin(s.mac, s.key)
	s.booted("the recovery key")

	testkit.ReadsManual(s.t)
	page, err := os.ReadFile(filepath.Join(repository(s.t), "docs/encryption.md"))
	s.do(err)
	_, steps, _ := strings.Cut(string(page), "```bash\n")
	steps, _, _ = strings.Cut(steps, "```")
	s.root(fmt.Sprintf("cat >/run/steps <<\"EOF\"\n%sEOF\necho %s | bash -e /run/steps", steps, key))
	s.shutDown()
}
