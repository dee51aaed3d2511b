package install

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
)

func publicHalf(t *testing.T, private []byte) string {
	t.Helper()
	signer, err := ssh.ParsePrivateKey(private)
	must(t, err)
	return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(signer.PublicKey())))
}

func TestTheHookReplacesTheImagesHostKeysOnce(t *testing.T) {
	t.Parallel()
	const name = "/etc/ssh/ssh_host_ed25519_key"
	key, s := newHostKey(), newSystem(t, "")
	s.write("/etc/ssh/ssh_host_rsa_key", "of the image")
	s.run(key.hook())
	if got := sh(t, tool(t, "ssh-keygen"), "-y", "-f", s.root+name); strings.TrimSpace(got) != key.public {
		t.Errorf("OpenSSH reads the key as %q, want %q", got, key.public)
	}
	if got := sh(t, "sh", "-c", "cd "+s.root+"/etc/ssh; stat -c '%a %n' *"); got != "600 ssh_host_ed25519_key\n644 ssh_host_ed25519_key.pub\n" {
		t.Errorf("got the files\n%s", got)
	}
	s.write(name, "rotated")
	s.run(key.hook())
	if got, _ := os.ReadFile(s.root + name); string(got) != "rotated" {
		t.Error("a later boot has replaced the owner's key")
	}
}

func TestTheReportedHostKeyIsTheOneOnTheDisk(t *testing.T) {
	t.Parallel()
	src := newSource(t, readyImage(t, "OS", 512, mib), 512)
	s := newServer(t, 512, 40*mib, 40*mib)
	g := s.mirror(src)
	g.HostKey = true
	install := func() (reported string, err error) {
		opt := s.options(g, src.again())
		opt.HostKey = func(public string) { reported = public }
		err = Run(t.Context(), opt)
		return reported, err
	}

	// The power fails after the first disk has become bootable with the first run's key.
	second := s.disks[1]
	second.spoil = func(off int64, p []byte) []byte {
		if off == 0 && hasMBR(p) {
			s.off = true
			clear(p)
		}
		return p
	}
	if key, err := install(); err == nil || key != "" {
		t.Fatalf("the interrupted install reports key %q and error %v", key, err)
	}
	s.off, second.spoil = false, nil
	key, err := install()
	must(t, err)
	for _, d := range s.disks {
		const start = "Content-Type: multipart/"
		_, vendor, _ := bytes.Cut(d.bytes(0, d.Size()), []byte(start))
		_, rest, _ := strings.Cut(fmt.Sprint(mimeParts(t, start+string(vendor))), "-----BEGIN OPENSSH")
		body, _, _ := strings.Cut(rest, "EOF")
		if got := publicHalf(t, []byte("-----BEGIN OPENSSH"+body)); got != key {
			t.Errorf("%s has the key %s, but %q was reported", d.Name, got, key)
		}
	}
	if again, err := install(); !errors.Is(err, ErrInstalled) || again != key {
		t.Errorf("an agent that finds the install finished reports %q (%v), want %q", again, err, key)
	}
}
