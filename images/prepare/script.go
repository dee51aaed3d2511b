package prepare

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/plain/textfile"
	"github.com/lpmos/lpmos/images/examine"
)

// Script is the user's setup script. Its text and output may hold secrets, so neither goes into the image or an error.
type Script struct {
	Name   string
	SHA256 string // of the file, as sha256sum prints it
	Text   string
}

// ReadScript reads a script from a file or a pipe.
func ReadScript(name string) (*Script, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	content, err := io.ReadAll(io.LimitReader(f, textfile.Limit+1))
	if err != nil {
		return nil, err
	}
	text, err := textfile.Decode(name, content)
	switch {
	case err != nil:
		return nil, err
	case strings.TrimSpace(text) == "":
		return nil, fmt.Errorf("%s is empty", name)
	case strings.HasPrefix(text, "#cloud-config"):
		return nil, fmt.Errorf("%s is user data, not a script; pass it to lpmos install --user-data", name)
	}
	return &Script{Name: disk.Clean(filepath.Base(name)), SHA256: fmt.Sprintf("%x", sha256.Sum256(content)), Text: text}, nil
}

// runScript runs the script from /run, which is in memory. Its processes and mounts end with it.
func runScript(c *chroot, sys *examine.System, lay *layout, o Options, manager packageManager) error {
	env, err := scriptEnvironment(c, sys, o, manager)
	if err != nil {
		return err
	}
	args, err := o.Script.place(c)
	if err != nil {
		return err
	}
	espFiles := c.filesUnderESP(sys)
	o.Log("running %s", o.Script.Name)
	cmd := c.command(env, args...)
	if o.ScriptOutput != nil {
		// The wrapper forces a pipe. Given our own log file, a script's ">/dev/stderr" would truncate it.
		cmd.Stdout = &struct{ io.Writer }{o.ScriptOutput}
		cmd.Stderr = cmd.Stdout
	}
	err = cmd.Run()
	if err != nil {
		return fmt.Errorf("the script %s failed (%w), so no image was created; %s", o.Script.Name, err, scriptAdvice(lay))
	}
	if c.filesUnderESP(sys) > espFiles {
		o.Log("WARNING: the EFI system partition is not mounted, so the files that the script put in %s have no effect",
			sys.ESP().Mount)
	}
	return keepAddedRepositories(c, manager)
}

// place writes the script into the chroot, and returns the command that runs it.
func (s *Script) place(c *chroot) ([]string, error) {
	file := "/run/lpmos/script/" + s.Name
	err := c.write(file[1:], s.Text, 0o700)
	if err != nil {
		return nil, err
	}
	firstLine, _, _ := strings.Cut(s.Text, "\n")
	shebang, found := strings.CutPrefix(firstLine, "#!")
	interpreter := strings.Fields(shebang)
	if !found || len(interpreter) == 0 {
		return []string{"/bin/sh", "-e", file}, nil
	}
	// The shell would report the script itself as not found.
	if c.run("test", "-x", interpreter[0]) != nil {
		return nil, fmt.Errorf("the image lacks %.80q, the interpreter for %s; add it with --package", interpreter[0], s.Name)
	}
	return []string{file}, nil
}

// scriptAdvice says what to do about a failed script.
func scriptAdvice(lay *layout) string {
	isFull := func(p *placed) bool {
		var st unix.Statfs_t
		err := unix.Statfs(rootDir+p.Mount, &st)
		return err == nil && st.Bavail < st.Blocks/100
	}
	if isFull(lay.root) {
		return fmt.Sprintf("the root partition (%s) is full; specify a larger --root-size", size(lay.root.Size))
	}
	for _, p := range lay.belowRoot() {
		if p.Mount != "/boot" && isFull(p) {
			return fmt.Sprintf("%s is full; specify a --split size larger than %s", p.Mount, size(p.Size))
		}
	}
	return "see the script output above"
}

// filesUnderESP counts the files that the ESP will hide once it is mounted.
func (c *chroot) filesUnderESP(sys *examine.System) (n int) {
	if sys.ESP() == nil {
		return 0
	}
	_ = fs.WalkDir(c.files.FS(), sys.ESP().Mount[1:], func(_ string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			n++
		}
		return nil
	})
	return n
}

// scriptEnvironment makes the chroot look like the installed OS to a script, and returns the script's variables.
func scriptEnvironment(c *chroot, sys *examine.System, o Options, manager packageManager) ([]string, error) {
	kernel := newestRelease(c.kernels())
	env := append([]string{"PATH=/" + shimDir + ":/usr/local/sbin:/usr/local/bin:" + searchPath,
		"HOME=/root", "USER=root", "LPMOS_KERNEL=" + kernel}, manager.env...)
	if c.exists(lentBundle) {
		for _, name := range []string{"SSL_CERT_FILE", "CURL_CA_BUNDLE", "REQUESTS_CA_BUNDLE", "GIT_SSL_CAINFO"} {
			env = append(env, name+"=/"+lentBundle)
		}
	}
	err := errors.Join(c.add("uname.sh", shimDir+"/uname", 0o755), sharePackageManager(c, sys, o, manager))
	if !sys.HasGRUB() { // nothing will rebuild the initramfs after the script
		env = append(env, "INITRD=Yes") // overrides apt's "No", with which a new kernel would get none
		err = errors.Join(err, c.files.RemoveAll(shimDir+"/update-initramfs"))
	}
	return env, err
}
