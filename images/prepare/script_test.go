package prepare

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/examine"
)

func script(t *testing.T, text string) *Script {
	t.Helper()
	s, err := ReadScript(contents{"my setup.sh": text}.writeTo(t, t.TempDir()) + "/my setup.sh")
	must(t, err)
	return s
}

var scriptable = fakeDebian.with(contents{"usr/sbin/grub-mkconfig": fake("")})

// holds searches all blocks of a sparse file, so it also finds deleted files.
func holds(t *testing.T, name, text string) bool {
	t.Helper()
	f, err := os.Open(name)
	must(t, err)
	defer func() { must(t, f.Close()) }()
	for end := int64(0); ; {
		start, err := f.Seek(end, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) {
			return false
		}
		must(t, err)
		end, err = f.Seek(start, unix.SEEK_HOLE)
		must(t, err)
		data, err := examine.ReadAt(f, start, int(end-start))
		must(t, err)
		if bytes.Contains(data, []byte(text)) {
			return true
		}
	}
}

func TestAScriptChangesTheImageAndLeavesOnlyItsNameAndHash(t *testing.T) {
	dir := splittable(t, scriptable.with(contents{"boot/vmlinuz-6.12": "-", "lib/modules/6.12/": "-", "boot/vmlinuz-6.9": "-", "lib/modules/6.9/": "-"}))
	must(t, os.Symlink("busybox", dir+"/bin/uname"))
	text := strings.ReplaceAll(`#!/bin/sh -e
echo hunter2; echo warning >/dev/stderr
echo "made for $LPMOS_KERNEL $(uname -r)" >/made
mkdir -p /var/lib/dbus /mnt; echo 1 >/etc/machine-id; echo 1 >/var/lib/dbus/machine-id
busybox rm /usr/sbin/policy-rc.d
mount -t tmpfs left /mnt
busybox setsid sleep 10000 &
`, "\n", "\r\n")
	var output bytes.Buffer
	result, err := prepared(t.Context(), t, imageOf(t, dir), Options{Script: script(t, text), ScriptOutput: &output, RootBytes: 3e9})
	must(t, err)
	if output.String() != "hunter2\nwarning\n" {
		t.Errorf("the output is %q, want both streams", output.String())
	}
	if holds(t, result, "hunter2") || !holds(t, result, "made for 6.12 6.12") {
		t.Error("want the script's file in the image, but neither its text nor its output")
	}
	result, err = prepared(t.Context(), t, result, Options{Data: true})
	must(t, err)
	d := openDisk(t, result)
	sys, err := inspect(d, Options{})
	must(t, err)
	wantIn(t, sys.Root.Files, "calls", "update-initramfs -c -k 6.12", "grub-mkconfig")
	wantExactly(t, sys.Root.Files, contents{"etc/machine-id": "uninitialized\n", "var/lib/dbus/machine-id": ""})
	want := []wire.PrepareRun{
		{Options: []string{"--root-size 3GB"}, Script: "my setup.sh", ScriptSHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(text)))},
		{Options: []string{"--data"}},
	}
	got := examine.History(d, d.Size)
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the history is %+v, want %+v", got, want)
	}
}

// A surviving process or mount would keep a loop device attached, which prepared checks.
func TestAFailingScriptLeavesNothing(t *testing.T) {
	image := imageOf(t, splittable(t, scriptable))
	for text, want := range map[string]string{
		"echo hunter2; busybox setsid sleep 10000 & exit 7": "my setup.sh failed (exit status 7)",
		"false\ntrue":              "exit status 1",
		"kill $$":                  "exit status 143",
		"#!/usr/bin/python3\n":     "add it with --package",
		"cat /dev/zero >/opt/full": "/opt is full",
	} {
		_, err := prepared(t.Context(), t, image, Options{Script: script(t, text), Splits: splits(t, "/opt=32MB")})
		wantError(t, err, want)
		if strings.Contains(err.Error(), "hunter2") {
			t.Errorf("the error quotes the script: %v", err)
		}
	}
}

type cancelOnWrite context.CancelFunc

func (cancel cancelOnWrite) Write(b []byte) (int, error) {
	cancel()
	return len(b), nil
}

func TestAScriptsOutputIsStreamedAndAnInterruptEndsIt(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	o := Options{Script: script(t, "trap '' INT TERM; sleep 10000 & echo running; wait"), ScriptOutput: cancelOnWrite(cancel)}
	_, err := prepared(ctx, t, imageOf(t, runnable(t, scriptable)), o)
	if !errors.Is(err, context.Canceled) {
		t.Errorf("it ended with %v, want it canceled", err)
	}
}

func TestAScriptUsesSourcesAndItsOwnRepositories(t *testing.T) {
	dir := runnable(t, scriptable.with(contents{
		"etc/os-release": "ID=fedora\n", "etc/yum.repos.d/stock.repo": "[stock]\n", "usr/bin/dracut": fake(""),
		"usr/bin/dnf": fake("cat /run/lpmos/repos/* >/used; echo '[added]' >/run/lpmos/repos/added.repo"),
	}))
	must(t, os.Symlink("busybox", dir+"/bin/ln"))
	sys := preparedSystem(t, imageOf(t, dir), Options{Sources: []byte("[local]\n"),
		Script: script(t, "echo '[vendor]' >/etc/yum.repos.d/vendor.repo; dnf install driver")})
	wantIn(t, sys.Root.Files, "calls", "reposdir=/run/lpmos/repos install driver")
	wantExactly(t, sys.Root.Files, contents{"used": "[local]\n[vendor]\n", "etc/yum.repos.d/stock.repo": "[stock]\n",
		"etc/yum.repos.d/added.repo": "[added]\n", "etc/yum.repos.d/lpmos.repo": ""})
}

func TestWithoutGRUBAKernelFromAScriptGetsAnInitramfs(t *testing.T) {
	dir := runnable(t, scriptable.with(contents{"boot/grub/grub.cfg": ""}))
	kernelHook := script(t, `[ "$INITRD" = No ] || update-initramfs -c -k 6.12`)
	sys := preparedSystem(t, imageOf(t, dir), Options{Script: kernelHook})
	wantIn(t, sys.Root.Files, "calls", "update-initramfs -c -k 6.12")
}

func TestAScriptCanClearTheMachineIDOfAnImage(t *testing.T) {
	dir := contents{"etc/machine-id": strings.Repeat("a", 32) + "\n"}.writeTo(t, runnable(t, scriptable))
	image := imageOf(t, dir)
	for text, want := range map[string]string{
		"echo uninitialized >/etc/machine-id": "uninitialized\n", // as cloud-init clean --machine-id does
		"busybox rm /etc/machine-id":          "",
	} {
		sys := preparedSystem(t, image, Options{Script: script(t, text)})
		wantExactly(t, sys.Root.Files, contents{"etc/machine-id": want})
	}
}
