//go:build system

package netboot

import (
	"bytes"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// Third-party programs that fetch boot files.

// fileColumns are what they can do.
var fileColumns = []string{"whole file", "block", "window", "part", "HEAD", "unchanged", "missing"}

var fileClients = []clientTool{
	{"tftp-hpa", "tftp-hpa", "tftp", func(c *clientRun) {
		c.tftp(512, 1, "tftp", "-m", "binary", "10.77.0.1", "-c", "get", "FILE", "OUT")
		c.missing("file not found", "tftp", "-m", "binary", "10.77.0.1", "-c", "get", "no.efi", c.dir+"/none")
	}},
	{"atftp", "atftp", "atftp", func(c *clientRun) {
		c.tftp(1468, 1, "atftp", "--option", "blksize 1468", "--option", "tsize 0", "-g", "-r", "FILE", "-l", "OUT", "10.77.0.1")
		c.missing("not found", "atftp", "--verbose", "-g", "-r", "no.efi", "-l", c.dir+"/none", "10.77.0.1")
	}},
	{"atftp, windowsize 16", "atftp", "atftp", func(c *clientRun) {
		c.tftp(1468, 16, "atftp", "--option", "blksize 1468", "--option", "windowsize 16", "-g", "-r", "FILE", "-l", "OUT", "10.77.0.1")
	}},
	{"curl tftp://", "curl", "curl", func(c *clientRun) {
		c.tftp(1468, 1, "curl", "-s", "--tftp-blksize", "1468", "-o", "OUT", "tftp://10.77.0.1/FILE")
		c.missing("(68)", "curl", "-sS", "-o", c.dir+"/none", "tftp://10.77.0.1/no.efi")
	}},
	{"busybox tftp", "busybox-static", "busybox", func(c *clientRun) {
		c.tftp(1468, 1, "busybox", "tftp", "-g", "-b", "1468", "-r", "FILE", "-l", "OUT", "10.77.0.1")
		c.missing("file not found", "busybox", "tftp", "-g", "-r", "no.efi", "-l", c.dir+"/none", "10.77.0.1")
	}},
	{"curl http://", "curl", "curl", func(c *clientRun) {
		c.http("curl", "-sSf", "-o", "OUT", "URL")
		c.step("part", "http.file", func() error {
			return c.same(testFiles[pxe.FileInitrd].Data[1000:2000], "curl", "-sSf", "-r", "1000-1999", "-o", "OUT", "URL")
		})
		c.step("HEAD", "http.file", func() error {
			return c.tell("Content-Length: "+strconv.Itoa(len(testFiles[pxe.FileInitrd].Data)), "curl", "-sSfI", "http://10.77.0.1/boot/initrd")
		})
		tag := filepath.Join(c.dir, "etag")
		c.told("unchanged", errors.Join(
			c.same(testFiles[pxe.FileInitrd].Data, "curl", "-sSf", "--etag-save", tag, "-o", "OUT", "URL"),
			c.tell("304", "curl", "-sSf", "--etag-compare", tag, "-o", c.dir+"/again", "-w", "%{http_code}", "http://10.77.0.1/boot/initrd")))
		c.missing("404", "curl", "-sSf", "http://10.77.0.1/boot/no.efi")
	}},
	{"wget", "wget", "wget", func(c *clientRun) {
		c.http("wget", "-q", "-O", "OUT", "URL")
		c.rest("wget", "-q", "-c", "-O", "OUT", "URL")
		c.step("HEAD", "http.file", func() error {
			return c.tell("Remote file exists", "wget", "--spider", "http://10.77.0.1/boot/initrd")
		})
		c.missing("404", "wget", "-O", c.dir+"/none", "http://10.77.0.1/boot/no.efi")
	}},
	{"busybox wget", "busybox-static", "busybox", func(c *clientRun) {
		c.http("busybox", "wget", "-q", "-O", "OUT", "URL")
		c.rest("busybox", "wget", "-q", "-c", "-O", "OUT", "URL")
		c.step("HEAD", "http.file", func() error {
			return c.tell("remote file exists", "busybox", "wget", "--spider", "http://10.77.0.1/boot/initrd")
		})
		c.missing("404", "busybox", "wget", "-O", c.dir+"/none", "http://10.77.0.1/boot/no.efi")
	}},
}

// tftp has a program fetch a loader, and checks the content, block size and window size.
func (c *clientRun) tftp(block, window int, args ...string) {
	c.t.Helper()
	const mac, addr = "52:54:00:12:34:56", "10.77.0.120"
	c.w.inside("ip", "address", "replace", addr+"/24", "dev", "v1")
	c.s.events.SetAddr(mac, netip.MustParseAddr(addr))
	for i := range args {
		args[i] = strings.Replace(args[i], "FILE", pxe.LoaderUEFI, 1)
	}
	c.step("whole file", "tftp.sent", func() error { return c.same(testFiles[pxe.LoaderUEFI].Data, args...) })
	eventually(c.t, func() error {
		seen := c.s.events.Of(mac)
		for _, ev := range seen {
			if ev.Step == event.StepServed && ev.Block == block && ev.Window == window {
				return nil
			}
		}
		return fmt.Errorf("seen were %+v, want blocks of %d and a window of %d", seen, block, window)
	})
	c.does["block"] = strconv.Itoa(block)
	if window > 1 {
		c.does["window"] = strconv.Itoa(window)
	}
}

// http has a program fetch the initramfs, which is compared.
func (c *clientRun) http(args ...string) {
	c.t.Helper()
	c.w.inside("ip", "address", "replace", "10.77.0.120/24", "dev", "v1")
	c.step("whole file", "http.file", func() error { return c.same(testFiles[pxe.FileInitrd].Data, args...) })
}

// rest has a program resume a partial download.
func (c *clientRun) rest(args ...string) {
	c.t.Helper()
	want := testFiles[pxe.FileInitrd].Data
	c.step("part", "http.file", func() error {
		// The existing part differs, so a refetch is detected.
		begin := bytes.Repeat([]byte("x"), 1000)
		if err := os.WriteFile(c.dir+"/out", begin, 0o600); err != nil {
			return err
		}
		return c.same(append(begin, want[1000:]...), args...)
	})
}

// same runs a program and compares the file it leaves.
func (c *clientRun) same(want []byte, args ...string) error {
	out := filepath.Join(c.dir, "out")
	args = append([]string{}, args...)
	for i := range args {
		switch args[i] {
		case "OUT":
			args[i] = out
		case "URL":
			args[i] = "http://10.77.0.1/boot/initrd"
		}
	}
	if err := c.tell("", args...); err != nil {
		return err
	}
	if b, err := os.ReadFile(out); err != nil || !bytes.Equal(b, want) {
		return fmt.Errorf("%s: has %d bytes of %d or other ones: %v", args[0], len(b), len(want), err)
	}
	return nil
}

// missing wants a program to say that a file is not there.
func (c *clientRun) missing(says string, args ...string) {
	c.t.Helper()
	out, _ := c.w.command(append([]string{"timeout", clientSeconds}, args...)...).CombinedOutput() // its exit status is irrelevant
	var err error
	if !strings.Contains(string(out), says) {
		err = fmt.Errorf("%s does not say %q: %q", args[0], says, out)
	}
	c.told("missing", err)
}
