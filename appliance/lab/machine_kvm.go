package lab

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// kvmLimit is how long a kernel may take to print its banner under KVM. Real KVM needs half a second;
// some hosts offer a /dev/kvm on which guests hang.
const kvmLimit = 5 * time.Second

// accelerator decides between "kvm" and "tcg" and says why. The verdict of a
// trial boot is kept in dir: it takes seconds and a host does not change.
func accelerator(ctx context.Context, dir string, kernel []byte) (accel, why string, err error) {
	f, err := os.OpenFile("/dev/kvm", os.O_RDWR, 0)
	if err != nil {
		return "tcg", "no usable /dev/kvm", nil
	}
	f.Close()
	if len(kernel) == 0 {
		return "tcg", "no kernel available to test KVM", nil
	}
	path := filepath.Join(dir, "kvm-probe")
	verdict, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		verdict, err = tryKVM(ctx, path+".kernel", kernel)
		if err == nil {
			err = os.WriteFile(path, verdict, 0o644)
		}
	}
	if err != nil {
		return "", "", fmt.Errorf("KVM test failed: %w", err)
	}
	if strings.TrimSpace(string(verdict)) == "works" {
		return "kvm", "KVM test boot succeeded", nil
	}
	return "tcg", "KVM test boot hung", nil
}

// tryKVM boots the kernel from a temporary file and returns "works" or "hangs".
func tryKVM(ctx context.Context, file string, kernel []byte) ([]byte, error) {
	defer os.Remove(file)
	if err := os.WriteFile(file, kernel, 0o600); err != nil {
		return nil, err
	}
	boots := kvmBoots(ctx, file)
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err() // cut short: that says nothing about KVM
	case boots:
		return []byte("works"), nil
	}
	return []byte("hangs"), nil
}

// kvmBoots starts the kernel under KVM and waits for its banner.
func kvmBoots(ctx context.Context, kernel string) bool {
	ctx, cancel := context.WithTimeout(ctx, kvmLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, qemuProgram,
		"-nodefaults", "-no-user-config", "-display", "none", "-no-reboot",
		"-machine", "q35", "-accel", "kvm", "-cpu", "host", "-m", "256",
		"-kernel", kernel, "-append", "console=ttyS0 earlyprintk=ttyS0 panic=-1", "-serial", "stdio")
	cmd.SysProcAttr = dieWithParent()
	banner := &waitFor{word: []byte("Linux version"), found: cancel}
	cmd.Stdout = banner
	if startChild(cmd) == nil {
		_ = cmd.Wait() // always an error: it is killed, or panics without a root file system
	}
	return banner.seen
}

// waitFor looks for a word in what is written to it.
type waitFor struct {
	word  []byte
	found func()
	tail  []byte
	seen  bool
}

func (w *waitFor) Write(p []byte) (int, error) {
	w.tail = append(w.tail, p...)
	if !w.seen && bytes.Contains(w.tail, w.word) {
		w.seen = true
		w.found()
	}
	if keep := len(w.word); len(w.tail) > keep {
		w.tail = append(w.tail[:0], w.tail[len(w.tail)-keep:]...)
	}
	return len(p), nil
}
