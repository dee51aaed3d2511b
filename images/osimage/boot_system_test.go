//go:build system

package osimage

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// secureBoot is UEFI that starts only what Microsoft's keys vouch for.
const secureBoot = "uefi with Secure Boot"

// TestImagesBoot boots the tiny image from its own disk, as an installed machine
// does: by BIOS and by UEFI, with a seed on a second disk. It must take its
// name from the seed, report home and prompt for login on the serial console.
func TestImagesBoot(t *testing.T) {
	dir := t.TempDir()
	for _, sector := range []int{512, 4096} {
		tiny := filepath.Join(dir, fmt.Sprintf("tiny-%d.raw", sector))
		if err := Build(t.Context(), Tiny, sector, tiny, t.Logf); err != nil {
			t.Fatal(err)
		}
		if sector == biosSector {
			t.Run("tiny by bios", func(t *testing.T) { bootImage(t, Tiny, tiny, sector, "bios") })
		}
		t.Run(fmt.Sprintf("tiny in sectors of %d by uefi", sector), func(t *testing.T) { bootImage(t, Tiny, tiny, sector, "uefi") })
	}
}

//tier:full-debian
func TestDebianImageBoots(t *testing.T) {
	path := testkit.Made(t, "build/images/debian-12.raw")
	for _, firmware := range []string{"bios", "uefi", secureBoot} {
		t.Run(firmware, func(t *testing.T) { bootImage(t, Debian12, path, 512, firmware) })
	}
}

func bootImage(t *testing.T, name, image string, sector int, firmware string) {
	t.Parallel()
	testkit.Need(t, "qemu-system-x86_64", "/usr/share/OVMF", "mformat", "mcopy")
	testkit.Guests(t, 1)
	dir := t.TempDir()
	homes := make(chan string, 1)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	home := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(io.LimitReader(r.Body, 1<<20))
		select {
		case homes <- r.Method + " " + r.URL.Path + " " + string(body):
		default:
		}
	})}
	go func() { _ = home.Serve(listener) }()
	defer home.Close()
	// 10.0.2.2 is this machine, as the guest of QEMU's user network sees it.
	url := fmt.Sprintf("http://10.0.2.2:%d/up/token", listener.Addr().(*net.TCPAddr).Port)

	args := []string{
		"-machine", "q35", "-accel", "tcg,thread=multi", "-cpu", testkit.GuestCPU, "-m", "768",
		"-display", "none", "-serial", "stdio", "-no-reboot", "-monitor", "unix:" + filepath.Join(dir, "monitor") + ",server=on,wait=off",
		"-netdev", "user,id=n0", "-device", "virtio-net-pci,netdev=n0,mac=52:54:00:aa:bb:01,romfile=",
		"-drive", "if=none,id=d0,format=raw,snapshot=on,file=" + image, "-device", fmt.Sprintf("virtio-blk-pci,drive=d0,bootindex=1,logical_block_size=%d,physical_block_size=4096", sector),
		"-drive", "if=none,id=d1,format=raw,file=" + seedDisk(t, dir, url), "-device", "virtio-blk-pci,drive=d1",
	}
	if firmware != "bios" {
		code, firstVars := "OVMF_CODE_4M.fd", "OVMF_VARS_4M.fd"
		if firmware == secureBoot {
			code, firstVars = "OVMF_CODE_4M.secboot.fd", "OVMF_VARS_4M.ms.fd"
			args = append(args, "-machine", "smm=on", "-global", "driver=cfi.pflash01,property=secure,value=on")
		}
		vars, err := os.ReadFile("/usr/share/OVMF/" + firstVars)
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(dir, "vars.fd")
		if err := os.WriteFile(path, vars, 0o600); err != nil {
			t.Fatal(err)
		}
		args = append(args, "-drive", "if=pflash,format=raw,unit=0,readonly=on,file=/usr/share/OVMF/"+code,
			"-drive", "if=pflash,format=raw,unit=1,file="+path)
	}
	unplugged := name == Tiny && firmware == "bios" // till it has given up asking once
	if unplugged {
		args = append(args, "-S")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "qemu-system-x86_64", args...)
	keys, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	screen, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	start := time.Now()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	serial := bufio.NewReader(screen)
	if unplugged {
		monitor(t, filepath.Join(dir, "monitor"), "set_link n0 off", "cont")
	}
	log := waitFor(t, serial, "seeded login: ")
	t.Logf("login prompt after %.1f s", time.Since(start).Seconds())
	if unplugged {
		log += waitFor(t, serial, "tiny: no network yet")
		monitor(t, filepath.Join(dir, "monitor"), "set_link n0 on")
	}
	select {
	case got := <-homes:
		if !strings.HasPrefix(got, "POST /up/token ") || !strings.Contains(got, "instance_id=task-7") || !strings.Contains(got, "hostname=seeded") {
			t.Errorf("reported home as %q", got)
		}
		t.Logf("reported home after %.1f s", time.Since(start).Seconds())
	case <-ctx.Done():
		t.Fatalf("did not report home; the console said:\n%s", log)
	}
	if firmware == secureBoot && !strings.Contains(log, "Kernel is locked down from EFI Secure Boot") {
		t.Errorf("Secure Boot was not in force; the console said:\n%s", log)
	}
	if name == Debian12 {
		cancel() // nobody can log in to switch it off
		_ = cmd.Wait()
		return
	}
	root := "tiny: root /dev/vda3 partition 46137344 bytes"
	if sector != biosSector {
		root = "tiny: root /dev/vda2 partition 46137344 bytes" // there is no partition for a BIOS
	}
	if !strings.Contains(log, root) {
		t.Errorf("the root partition is not told; the console said:\n%s", log)
	}
	if _, err := io.WriteString(keys, "poweroff\n"); err != nil {
		t.Fatal(err)
	}
	go func() { _, _ = io.Copy(io.Discard, serial) }()
	if err := cmd.Wait(); err != nil {
		t.Errorf("did not switch itself off: %v", err)
	}
}

// monitor tells QEMU something, as soon as it listens.
func monitor(t *testing.T, socket string, commands ...string) {
	t.Helper()
	var c net.Conn
	testkit.Until(t, "QEMU listens", func() bool {
		var err error
		c, err = net.Dial("unix", socket)
		return err == nil
	})
	defer c.Close()
	r := bufio.NewReader(c)
	for _, command := range commands {
		waitFor(t, r, "(qemu) ")
		if _, err := io.WriteString(c, command+"\n"); err != nil {
			t.Fatal(err)
		}
	}
	waitFor(t, r, "(qemu) ")
}

// waitFor reads the console through the given text.
func waitFor(t *testing.T, r *bufio.Reader, want string) string {
	t.Helper()
	var seen strings.Builder
	for !strings.HasSuffix(seen.String(), want) {
		c, err := r.ReadByte()
		if err != nil {
			t.Fatalf("the console ended without %q:\n%s", want, seen.String())
		}
		seen.WriteByte(c)
	}
	return seen.String()
}

// seedDisk makes a FAT volume as the installer leaves one. The first node to
// report to is gone.
func seedDisk(t *testing.T, dir, url string) string {
	t.Helper()
	disk := filepath.Join(dir, "seed.img")
	err := writeFiles(dir, map[string]string{
		"meta-data":      "instance-id: \"task-7\"\nlocal-hostname: \"seeded\"\n",
		"user-data":      "#cloud-config\nhostname: \"seeded\"\n",
		"vendor-data":    "#cloud-config\nphone_home:\n  url: \"" + url + "\"\n  post: [instance_id, hostname, fqdn]\n  tries: 20\n",
		"phone-home":     "http://10.0.2.2:9/up/token\n" + url + "\n",
		"network-config": "version: 2\nethernets:\n  lpmos:\n    match: {macaddress: \"52:54:00:aa:bb:01\"}\n    dhcp4: true\n",
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(disk, make([]byte, 4<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{
		{"mformat", "-i", disk, "-v", "CIDATA", "::"},
		{"mcopy", "-i", disk, "meta-data", "user-data", "vendor-data", "phone-home", "network-config", "::"},
	} {
		cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", args[0], err, out)
		}
	}
	return disk
}
