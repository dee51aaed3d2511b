package imagecmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/images/debian"
	"github.com/lpmos/lpmos/images/installer"
	"github.com/lpmos/lpmos/images/iso9660"
	"github.com/lpmos/lpmos/ui/api/types"
)

// iso fills in the profile from an installer ISO. Extracted files go into a temporary directory, which
// done removes.
func (f *profileFiles) iso(cmd *cobra.Command, w *types.ProfileRequest, own []fleet.AnswerFile) (done func(), err error) {
	on, err := os.Open(f.fromISO)
	if err != nil {
		return nil, &cli.UsageError{Err: err}
	}
	defer on.Close()
	found, image, err := recognise(on)
	switch {
	case errors.Is(err, iso9660.ErrNotISO):
		return nil, &cli.Hinted{Err: &cli.UsageError{Err: fmt.Errorf("%s: %w", f.fromISO, err)}, Hint: "use lpmos image import for disk images, and --kernel for kernels"}
	case err != nil:
		return nil, &cli.Hinted{Err: &cli.UsageError{Err: fmt.Errorf("%s: %w", f.fromISO, err)}, Hint: "see lpmos profile add --help for other ways to create a boot profile"}
	}
	keys, err := f.keys()
	if err != nil {
		return nil, err
	}
	options := installer.Options{RootPassword: f.rootPassword, Keys: keys, Own: len(own) > 0}
	if cmd.Flags().Changed("mirror") {
		options.Mirror = f.mirror
	}
	answers, err := found.Answers(options)
	if err != nil {
		return nil, &cli.UsageError{Err: err}
	}
	f.builtIn = builtInInstaller{Installer: *found, hasKeys: len(keys) > 0}
	options.Own = false
	_, f.builtIn.incomplete = found.Answers(options)
	for _, a := range answers {
		f.builtIn.files = append(f.builtIn.files, fleet.AnswerFile(a))
	}
	if w.Args == "" {
		w.Args = found.Args
	}
	if w.Text == "" {
		w.Text = found.Title
	}
	dir, err := os.MkdirTemp("", "lpmos-profile-")
	if err != nil {
		return nil, err
	}
	done = func() { _ = os.RemoveAll(dir) } // leftovers are harmless
	if err := f.isoFiles(cmd, found, image, dir); err != nil {
		done()
		return nil, err
	}
	return done, nil
}

// recognise says what an image installs, or what it is instead.
func recognise(on *os.File) (*installer.Installer, *iso9660.Image, error) {
	info, err := on.Stat()
	if err != nil {
		return nil, nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, nil, errors.New("not a regular file; copy the disc to an ISO file first")
	}
	image, err := iso9660.Open(on, info.Size())
	if err != nil {
		return nil, nil, err
	}
	found, err := installer.Recognise(image)
	return found, image, err
}

// isoFiles adds the image under the name that templates use, and extracts its kernel and initramfs
// unless others were given.
func (f *profileFiles) isoFiles(cmd *cobra.Command, found *installer.Installer, image *iso9660.Image, dir string) error {
	path, err := filepath.Abs(f.fromISO)
	if err != nil {
		return err
	}
	named := filepath.Join(dir, cmp.Or(found.InMemory, installer.ISOName))
	f.sources = map[string]string{named: path} // not a link, for which Windows wants a privilege
	if found.InMemory != "" {
		f.initrds = append([]string{named}, f.initrds...)
	} else {
		f.files = append([]string{named}, f.files...)
	}
	if found.Debian != "" && image.Has(debian.DVDInitrd) {
		if err := f.debianDrivers(image, dir); err != nil {
			return fmt.Errorf("%s: %w", f.fromISO, err)
		}
	}
	switch {
	case f.kernel != "":
		return nil
	case found.Debian != "":
		return f.debianISO(cmd, found, image)
	}
	for _, name := range []string{found.Kernel, found.Initrd} {
		if err := extract(image, name, dir); err != nil {
			return fmt.Errorf("%s: %w", f.fromISO, err)
		}
	}
	f.kernel = filepath.Join(dir, filepath.Base(found.Kernel))
	f.initrds = append([]string{filepath.Join(dir, filepath.Base(found.Initrd))}, f.initrds...)
	return nil
}

// debianISO fetches Debian's netboot kernel and initramfs, which have to match the modules in the
// image.
func (f *profileFiles) debianISO(cmd *cobra.Command, found *installer.Installer, image *iso9660.Image) error {
	packages, err := packageCache(cmd)
	if err != nil {
		return err
	}
	const byHand = "specify --kernel and --initrd from the same release as the ISO; Debian mirrors have them in dists/CODENAME/main/installer-amd64/current/images/netboot/debian-installer/amd64/"
	netboot, err := packages.Installer(cmd.Context(), found.Debian)
	if err != nil {
		return &cli.Hinted{Err: fmt.Errorf("the ISO's kernel requires a CD drive, and the netboot kernel is not available on this host: %w", err), Hint: byHand}
	}
	on, err := os.Open(netboot.Kernel)
	if err != nil {
		return err
	}
	defer on.Close()
	cd, err := image.Open("install.amd/vmlinuz")
	if err != nil {
		return err
	}
	if have, want := installer.KernelRelease(on), installer.KernelRelease(cd); have != want {
		return &cli.Hinted{Err: &cli.ConflictError{Err: fmt.Errorf("%s has modules for kernel %s, but package %s %s has kernel %s", found.Title, want, netboot.Package.Name, netboot.Package.Version, have)},
			Hint: "use the latest ISO for that release, or " + byHand}
	}
	f.kernel, f.initrds = netboot.Kernel, append([]string{netboot.Initrd}, f.initrds...)
	return nil
}

// debianDrivers adds the disk drivers that Debian's netboot installer cannot load from a DVD.
func (f *profileFiles) debianDrivers(image *iso9660.Image, dir string) error {
	from, err := image.Open(debian.DVDInitrd)
	if err != nil {
		return err
	}
	to, err := os.Create(filepath.Join(dir, "dvd-drivers.gz"))
	if err != nil {
		return err
	}
	f.initrds = append([]string{to.Name()}, f.initrds...)
	err = debian.WriteDVDDrivers(to, io.NewSectionReader(from, 0, from.Size()))
	return errors.Join(err, to.Close())
}

// extract copies a file out of an image.
func extract(image *iso9660.Image, name, dir string) error {
	from, err := image.Open(name)
	if err != nil {
		return err
	}
	to, err := os.Create(filepath.Join(dir, filepath.Base(name)))
	if err != nil {
		return err
	}
	_, err = io.Copy(to, io.NewSectionReader(from, 0, from.Size()))
	return errors.Join(err, to.Close())
}
