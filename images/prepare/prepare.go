// Package prepare makes a disk image ready for servers, a mirror, encryption and data disks. It reads the image
// without mounting it and refuses what it cannot do. It then copies the image into a new layout, and runs the
// image's own package manager and tools in that copy. The original is only read.
package prepare

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/images/catalog"
	"github.com/lpmos/lpmos/images/examine"
)

const (
	mib = 1 << 20
	gib = 1 << 30
)

// DefaultRootBytes is the size of a root that no longer grows, because /var does.
const DefaultRootBytes = 16e9

// Options say what an image is made ready for.
type Options struct {
	Mirror bool
	Data   bool // add the tools for data disks
	Var    bool // make /var the last partition
	// Network removes what keeps cloud-init from applying network settings. Every run adds the packages for them.
	Network bool
	// Encrypt makes the agent install the image encrypted. An image that asks for that already keeps doing so.
	Encrypt bool
	// ForMetal adds what the system's recipe says that a server needs. Recipes come before the built-in ones.
	ForMetal bool
	Recipes  []catalog.Entry
	Packages []string // further ones
	Splits   []Split
	// Script runs after the packages are installed, and prints to ScriptOutput. Either may be nil.
	Script       *Script
	ScriptOutput io.Writer `json:"-"`
	KernelArgs   KernelArgs
	// RootBytes is the size of the root partition. If it is 0, a root in front of a new /var gets DefaultRootBytes.
	RootBytes int64
	// Sources replaces the image's package sources while it is prepared: a sources.list or a .repo file.
	Sources []byte
	// Log is told each step before it is taken.
	Log func(format string, args ...any) `json:"-"`
	// CapturedFrom names the machine that the image is a copy of. Such an image has no initramfs yet.
	CapturedFrom string

	authorities string // that this host trusts
}

// mayChangeKernel reports whether the packages or the script may bring a kernel, drivers or firmware.
func (o Options) mayChangeKernel() bool {
	return o.ForMetal || len(o.Packages) > 0 || o.Script != nil || o.CapturedFrom != ""
}

// The contents of the work directory.
const (
	imageFile  = "image.raw"
	rootDir    = "root"    // where the image is mounted
	scratchDir = "scratch" // its /tmp meanwhile
)

// Run prepares a copy of src, and returns the name of that sparse raw file. It lies in work, an empty
// directory that the caller removes. Nothing is mounted or attached when Run returns.
func Run(ctx context.Context, src *Disk, work string, o Options) (string, error) {
	sys, err := inspect(src, o)
	if err != nil {
		return "", err
	}
	o.Encrypt = o.Encrypt || asksForEncryption(sys)
	lay, err := arrange(sys, o)
	if err != nil {
		return "", err
	}
	err = checkHost(sys, lay, o, work)
	if err != nil {
		return "", err
	}
	o.Log("detected %s; programs from the image will run as root on this host", sys.Name)
	o.authorities = hostAuthorities() // a relative name would not be found from the work directory
	packages := missingPackages(sys, o)
	if len(packages) > 0 {
		o.Log("the image needs %s, so %s must be reachable", strings.Join(packages, ", "), sourcesName(sys, o))
	}

	o.Log("copying the image (%s)", size(lay.size))
	for _, p := range lay.parts {
		if p.grows() {
			o.Log("expanding %s from %s to %s", p.Mount, size(p.FS.Bytes), size(p.fsBytes))
		}
	}
	name := filepath.Join(work, imageFile)
	file, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return "", err
	}
	err = lay.write(ctx, file, src)
	if err == nil {
		err = inChroot(ctx, work, file, lay, func(c *chroot) error { return change(c, sys, lay, o) })
	}
	if err == nil && o.Encrypt {
		err = checkBootsEncrypted(file, src, lay)
	}
	if ctx.Err() != nil {
		err = ctx.Err()
	}
	err = errors.Join(err, file.Sync(), file.Close())
	if err != nil {
		return "", err
	}
	return name, nil
}

// inspect finds the system of an image, or says why it cannot be prepared in that way.
func inspect(src *Disk, o Options) (*examine.System, error) {
	sys, err := examine.Find(io.NewSectionReader(src, 0, src.Size))
	if err != nil {
		return nil, err
	}
	if o.Encrypt || asksForEncryption(sys) {
		err = checkEncryptable(sys, o)
		if err != nil {
			return nil, err
		}
	}
	return sys, sys.Check(examine.Purpose{Mirror: o.Mirror, ForMetal: o.ForMetal,
		Split: len(o.splits()) > 0, KernelArgs: len(o.KernelArgs) > 0})
}

// change does everything that needs the image mounted.
func change(c *chroot, sys *examine.System, lay *layout, o Options) error {
	for _, p := range lay.parts {
		if p.grows() && examine.GrowMounted[p.FS.Kind] != nil {
			err := c.run(append(examine.GrowMounted[p.FS.Kind], p.Mount)...)
			if err != nil {
				return err
			}
		}
	}
	err := splitOff(c, lay, o)
	if err != nil {
		return err
	}
	if lay.newBoot != nil {
		err := linkNewBoot(c, sys)
		if err != nil {
			return err
		}
	}
	if o.Mirror || o.Encrypt || len(o.splits()) > 0 {
		err := c.write("etc/fstab", rewriteFstab(sys.Fstab, lay), 0o644)
		if err != nil {
			return err
		}
	}
	if o.ForMetal {
		err := setUpForMetal(c, sys)
		if err != nil {
			return err
		}
	}
	if o.Network { // before the script, whose own network files must stay
		err := removeNetworkOverrides(c, o)
		if err != nil {
			return err
		}
	}
	err = customize(c, sys, lay, o)
	if err != nil {
		return err
	}
	err = repairIfupdown(c, sys, o)
	if err != nil {
		return err
	}
	err = setUpBoot(c, sys, lay, o)
	if err != nil {
		return err
	}
	record, err := json.Marshal(o.record())
	if err != nil {
		return err
	}
	err = c.extend(examine.HistoryFile, "", string(record)+"\n")
	if err != nil {
		return err
	}
	return relabel(c, sys, lay, o)
}

// setUpBoot brings the initramfs and the boot menu up to date with all other changes.
func setUpBoot(c *chroot, sys *examine.System, lay *layout, o Options) error {
	err := saveKernelArgs(c, sys, o.KernelArgs)
	if err == nil && o.Encrypt {
		err = setUpUnlocking(c, sys, lay)
	}
	switch {
	case err != nil:
	case o.Mirror:
		err = makeMirrorReady(c, sys, lay, o)
	case o.Encrypt, o.mayChangeKernel() && sys.HasGRUB():
		err = renewBoot(c, sys, lay, o)
	case len(o.KernelArgs) > 0:
		err = renewMenu(c, sys, lay, o)
	}
	if err == nil && o.Encrypt {
		err = finishEncryption(c, sys, lay, o)
	}
	if err != nil {
		return err
	}
	return applyKernelArgs(c, sys, lay, o)
}

// relabel gives new files their SELinux labels. A kernel without the image's policy leaves them unlabelled.
func relabel(c *chroot, sys *examine.System, lay *layout, o Options) error {
	if sys.Policy == "" {
		return nil
	}
	o.Log("setting SELinux labels")
	// Without -m, setfiles skips every mount on a host that has no SELinux.
	setfiles := []string{"setfiles", "-m", "-F", "-e", "/dev", "-e", "/proc", "-e", "/run", "-e", "/sys", "-e", "/tmp", "/" + examine.FileContexts(sys.Policy)}
	for _, p := range lay.parts {
		if p.inChroot() { // setfiles crosses no mount point
			setfiles = append(setfiles, p.Mount)
		}
	}
	for _, sub := range lay.root.Subvolumes {
		setfiles = append(setfiles, sub.Path)
	}
	return c.run(setfiles...)
}

func size(n int64) string { return plain.Bytes(uint64(n)) }

func roundUp(n, unit int64) int64 { return (n + unit - 1) / unit * unit }
