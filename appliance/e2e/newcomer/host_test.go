//go:build system

package newcomer

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// server has a boot loader and an initramfs that a careless package would change, and what a person needs
// to clone, to type make, and to log in.
const server = "systemd-sysv,dbus,procps,grub2-common,initramfs-tools,zstd,linux-image-cloud-amd64,sudo,git,make,ca-certificates,openssh-client"

const password = "let-me-in"

// furnish adds the user, the committed source, and the certificates that this host trusts.
const furnish = `
chroot "$1" useradd --create-home --shell /bin/bash --groups sudo newcomer
echo newcomer:` + password + ` | chroot "$1" chpasswd
git clone -q --bare --depth 1 "file://$2" "$1/srv/lpmos.git"
chroot "$1" chown -R newcomer /srv/lpmos.git
cp /etc/ssl/certs/ca-certificates.crt "$1/etc/ssl/certs/"
echo newcomer >"$1/etc/hostname"
{ cat /etc/hosts; echo 127.0.1.1 newcomer; } >"$1/etc/hosts"
env | grep -iE '^(GOPROXY|GOSUMDB|(https?|no)_proxy)=' >>"$1/etc/environment" || true
`

// host is a fresh Debian that systemd has booted. It shares this host's network, but cannot change it.
type host struct {
	*testing.T
	init string // the PID of its systemd
}

func boot(t *testing.T, release string) *host {
	testkit.NeedRoot(t)
	testkit.Need(t, "systemd-nspawn", "mmdebstrap")
	h, root := &host{T: t}, filepath.Join(t.TempDir(), "root")
	h.must(exec.Command(testkit.Made(t, "build/tools/mkroot"), release, root, "--variant=minbase", "--include="+server))
	h.must(exec.Command("sh", "-ec", furnish, "sh", root, testkit.Repository(t)))
	testkit.Guests(t, 2)

	nspawn := exec.Command("systemd-nspawn", "--boot", "--directory", root, "--machine", fmt.Sprint(release, "-", os.Getpid()),
		"--register=no", "--keep-unit", "--link-journal=no", "--console=passive", "--resolv-conf=copy-host")
	nspawn.Env = append(os.Environ(), "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1") // Debian 13 boots on no other
	nspawn.Stderr = t.Output()
	testkit.OwnCgroup(t, nspawn)
	if err := nspawn.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = nspawn.Process.Signal(syscall.SIGTERM) // an orderly shutdown
		_ = nspawn.Wait()
	})
	testkit.Wait{Every: time.Second}.Until(t, "systemd has booted", func() bool {
		pid, err := exec.Command("pgrep", "-x", "-P", strconv.Itoa(nspawn.Process.Pid), "systemd").Output()
		h.init = strings.TrimSpace(string(pid))
		return err == nil && h.command("root", "systemctl is-active multi-user.target").Run() == nil
	})
	h.run("root", "chmod 666 /dev/net/tun") // as udev does, which does not run in a container
	return h
}

func (h *host) must(cmd *exec.Cmd) string {
	h.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		h.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return strings.TrimSpace(string(out))
}

// command runs a script in a user's login shell.
func (h *host) command(user, script string) *exec.Cmd {
	return exec.CommandContext(h.Context(), "nsenter", "--target", h.init, "--all", "--root", "--wd", "su", "--login", user, "--command", "set -e\n"+script)
}

func (h *host) run(user, script string) string {
	h.Helper()
	return h.must(h.command(user, script))
}

// terminal is a command at a terminal, whose user answers when sudo asks and at no other time.
type terminal struct {
	*testing.T
	keys     io.Writer
	file     string
	answered int
	ended    chan struct{}
}

func (h *host) open(command string) *terminal {
	term := &terminal{T: h.T, file: filepath.Join(h.TempDir(), "screen"), ended: make(chan struct{})}
	screen, err := os.Create(term.file)
	if err != nil {
		h.Fatal(err)
	}
	defer func() { _ = screen.Close() }()
	cmd := h.command("newcomer", "exec script --quiet --flush --command '"+command+"' /dev/null")
	cmd.Stdout, cmd.Stderr = screen, screen
	term.keys, err = cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		h.Fatal(err)
	}
	go func() {
		_ = cmd.Wait() // the screen says how it ended
		close(term.ended)
	}()
	h.Cleanup(func() { h.Logf("$ %s\n%s", command, term.screen()) })
	return term
}

func (term *terminal) screen() string {
	text, err := os.ReadFile(term.file)
	if err != nil {
		term.Fatal(err)
	}
	return string(text)
}

func (term *terminal) press(keys string) {
	if _, err := io.WriteString(term.keys, keys); err != nil {
		term.Fatal(err)
	}
}

func (term *terminal) hasEnded() bool {
	select {
	case <-term.ended:
		return true
	default:
		return false
	}
}

// await returns the first text on the screen that matches.
func (term *terminal) await(pattern string) (found string) {
	term.Helper()
	want := regexp.MustCompile(pattern)
	wait := testkit.Wait{Patience: 15 * time.Minute, Every: 200 * time.Millisecond, Progress: func() int64 { return int64(len(term.screen())) }}
	wait.Until(term, "the screen shows "+pattern, func() bool {
		ended, screen := term.hasEnded(), term.screen()
		if strings.Count(screen, "[sudo] password for") > term.answered {
			term.answered++
			term.press(password + "\n")
		}
		found = want.FindString(screen)
		if found == "" && ended {
			term.Fatalf("the command has ended without showing %s", pattern)
		}
		return found != ""
	})
	return found
}
