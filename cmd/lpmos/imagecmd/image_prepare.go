//go:build linux

package imagecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/plain/textfile"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/images/catalog"
	"github.com/lpmos/lpmos/images/prepare"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// preparing is one "lpmos image prepare".
type preparing struct {
	prepare.Options
	rootSize, sources string
	out, as           string
	replace           bool
	allowUnencrypted  bool

	scripts, kernelArgs, splits []string
}

func ImagePrepare(node *cli.Node) *cobra.Command {
	var p preparing
	cmd := &cobra.Command{Use: "prepare NAME|FILE", Short: "Customize an image for bare metal, mirrored or encrypted OS disks, or data disks", Args: cli.Exactly(1, "an image name, or a file and --output"),
		Long: "Adds the packages and settings that an image needs to run on bare metal, boot from a two-disk mirror\n" +
			"or use data disks. Supports Debian-based and Red Hat-based distributions, and SUSE (except --mirror).\n" +
			"The prepared image can still be installed on a single disk.\n\n" +
			"With --encrypt, every install of the image is encrypted with LUKS2 and requires a TPM 2.0. The stored\n" +
			"image itself is not encrypted. SUSE is not supported.\n\n" +
			"To build a golden image, use --run to run a setup script, --kernel-args to set kernel arguments, and\n" +
			"--split to move a directory to its own partition. All flags can be combined in one run.\n\n" +
			"A copy of the image is prepared on this host, and then imported under the same name. With --output, a\n" +
			"file is prepared and no node is needed.\n\n" +
			"Run this command as root on a host with loop devices and access to the image's package repositories. An image\n" +
			"of another architecture also needs qemu-user-static. Programs from the image run as root on this host, so prepare only images\n" +
			"you trust.",
		Example: "  sudo lpmos image prepare debian-13 --mirror\n" +
			"  # Add server drivers, firmware and an extra package\n" +
			"  sudo lpmos image prepare ubuntu-24.04 --for-metal --package ipmitool\n" +
			"  # Keep the original, and prepare for data disks and a separate /var too\n" +
			"  sudo lpmos image prepare alma-9 --mirror --data --var --as alma-9-storage\n" +
			"  # Build a golden image\n" +
			"  sudo lpmos image prepare debian-13 --run setup.sh --kernel-args iommu=pt --as golden\n" +
			"  sudo lpmos image prepare golden --split /var/log=8GB,nodev,nosuid --split /home=4GB,nodev\n" +
			"  # Prepare a local file\n" +
			"  sudo lpmos image prepare noble.img --mirror --output noble-ready.raw",
		RunE: func(cmd *cobra.Command, args []string) error {
			err := p.readFlags()
			if err != nil {
				return err
			}
			parent := cmd.Context()
			ctx, stop := outlastTerminal(parent)
			defer stop()
			cmd.SetContext(ctx)
			defer cmd.SetContext(parent)
			p.ScriptOutput = cmd.ErrOrStderr()
			p.Log = stepLog(cmd, time.Now(), node.JSON)
			if p.out == "" {
				return p.byName(cmd, node, args)
			}
			err = p.file(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), map[string]string{"file": p.out}, func(w io.Writer) { cli.Row(w, p.out) })
		}}
	p.addFlags(cmd)
	cmd.Flags().BoolVar(&p.Network, "network", false, "make the image apply an install's network settings: add missing packages, "+
		"and remove its own network configuration if that overrides cloud-init")
	p.addChildMode(cmd)
	return cmd
}

// stepLog prints each step with the time since start.
func stepLog(cmd *cobra.Command, start time.Time, quiet bool) func(string, ...any) {
	return func(format string, a ...any) {
		if !quiet {
			_, _ = fmt.Fprintf(cli.Notes(cmd), "%6.1fs  %s\n", time.Since(start).Seconds(), fmt.Sprintf(format, a...))
		}
	}
}

func (p *preparing) addFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.BoolVar(&p.ForMetal, "for-metal", false, "add bare-metal support: the full kernel, firmware and microcode")
	f.StringSliceVar(&p.Packages, "package", nil, "install the package with this `name`; may be repeated")
	f.BoolVar(&p.Mirror, "mirror", false, "add support for booting from a two-disk mirror (RAID 1)")
	f.BoolVar(&p.Encrypt, "encrypt", false, "encrypt the OS disk of each machine that installs the image; the machine's TPM unlocks it")
	f.BoolVar(&p.Data, "data", false, "add the tools for data disks: mdadm, lvm2, xfsprogs and e2fsprogs")
	f.BoolVar(&p.Var, "var", false, "move /var to its own partition, which is expanded during the install instead of the root partition")
	f.StringArrayVar(&p.splits, "split", nil, "give a directory its own partition, as `path=size,options`, such as /var/log=8GB,nodev,nosuid; may be repeated")
	f.StringArrayVar(&p.scripts, "run", nil, "run the script in this `file` as root in the image, after the packages are installed")
	f.StringArrayVar(&p.kernelArgs, "kernel-args", nil, "add these `arguments` to the kernel command line; they replace the image's arguments of the same name")
	f.StringVar(&p.rootSize, "root-size", "", "`size` of the root partition, to make room for a script or packages (default 16GB with --var)")
	f.StringVar(&p.as, "as", "", "import the result under this `name`, and keep the original")
	f.BoolVar(&p.replace, "replace", false, "with --as, "+replaceHelp)
	f.BoolVar(&p.allowUnencrypted, "allow-unencrypted", false, AllowUnencryptedHelp)
	f.StringVarP(&p.out, "output", "o", "", "prepare a local image file, and write the resulting raw disk image to this new `file`")
	f.StringVar(&p.sources, "sources", "", "use the package repositories in this `file` (sources.list or .repo) instead of the image's repositories")
}

// outlastTerminal lets the command remove its copy of the image when its terminal hangs up, or when the reader of
// its output exits. Both signals would otherwise end the process at once.
func outlastTerminal(ctx context.Context) (context.Context, func()) {
	brokenPipe := make(chan os.Signal, 1)
	signal.Notify(brokenPipe, syscall.SIGPIPE)
	stop := func() {}
	if !signal.Ignored(syscall.SIGHUP) { // as it is under nohup
		ctx, stop = signal.NotifyContext(ctx, syscall.SIGHUP)
	}
	return ctx, func() {
		stop()
		signal.Stop(brokenPipe)
	}
}

func (p *preparing) readFlags() error {
	takesRootSize := p.Var || len(p.splits) > 0 || len(p.scripts) > 0 || len(p.Packages) > 0 || p.CapturedFrom != ""
	hasWork := takesRootSize || p.Mirror || p.Encrypt || p.Data || p.Network || p.ForMetal || len(p.kernelArgs) > 0
	switch {
	case !hasWork:
		return &cli.UsageError{Err: errors.New("specify at least one of " +
			"--run, --kernel-args, --split, --for-metal, --package, --mirror, --encrypt, --network, --data or --var")}
	case len(p.scripts) > 1:
		return &cli.UsageError{Err: errors.New("--run accepts only one script; combine the scripts, or run this command once per script")}
	case p.out != "" && p.as != "":
		return &cli.UsageError{Err: errors.New("specify either --as (import the result) or --output (write a file), not both")}
	case p.out != "" && p.replace:
		return &cli.UsageError{Err: errors.New("--replace applies only to --as; --output never overwrites a file")}
	case p.as != "" && !plain.ValidName(p.as):
		return &cli.UsageError{Err: fmt.Errorf("--as %.80q: use up to 64 characters from a-z, 0-9, dot, dash and underscore", p.as)}
	case p.rootSize != "" && !takesRootSize:
		return &cli.UsageError{Err: errors.New("--root-size requires --var, --split, --run or --package; the root partition is expanded to fill the disk during the install")}
	}
	for _, name := range p.Packages {
		err := catalog.CheckPackage(name)
		if err != nil {
			return &cli.UsageError{Err: fmt.Errorf("--package: %w", err)}
		}
	}
	if p.rootSize != "" {
		n, ok := settings.ParseSize(strings.ToLower(p.rootSize))
		if !ok || n == 0 || n > 1<<50 {
			return &cli.UsageError{Err: fmt.Errorf("--root-size %q: specify a size such as 16GB or 20GiB", p.rootSize)}
		}
		p.RootBytes = int64(n)
	}
	if p.sources != "" {
		text, err := textfile.ReadFile(p.sources)
		if err != nil {
			return fmt.Errorf("--sources: %w", err)
		}
		if strings.TrimSpace(text) == "" {
			return &cli.UsageError{Err: fmt.Errorf("--sources: %s is empty", p.sources)}
		}
		p.Sources = []byte(text)
	}
	return p.readCustomization()
}

// readCustomization reads --split, --kernel-args and --run.
func (p *preparing) readCustomization() (err error) {
	p.Splits, err = prepare.ParseSplits(p.splits)
	if err != nil {
		return &cli.UsageError{Err: fmt.Errorf("--split: %w", err)}
	}
	if len(p.kernelArgs) > 0 {
		p.KernelArgs, err = prepare.ParseKernelArgs(strings.Join(p.kernelArgs, " "))
		if err != nil {
			return &cli.UsageError{Err: fmt.Errorf("--kernel-args: %w", err)}
		}
	}
	if len(p.scripts) > 0 {
		p.Script, err = prepare.ReadScript(p.scripts[0])
		if err != nil {
			return fmt.Errorf("--run: %w", err)
		}
	}
	return nil
}

func (p *preparing) byName(cmd *cobra.Command, node *cli.Node, args []string) error {
	if !plain.ValidName(args[0]) {
		return &cli.UsageError{Err: fmt.Errorf("invalid image name %q; to prepare a file, add --output", args[0])}
	}
	return node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
		img, err := p.stored(cmd.Context(), c, args[0])
		if err != nil {
			return err
		}
		err = node.Print(cmd.OutOrStdout(), img, func(w io.Writer) {
			cli.Row(w, "prepared", img.Name, cli.Size(img.SizeBytes), "stored "+cli.Size(img.StoredBytes), img.Digest)
			sayCopies(w, img)
		})
		if err == nil && p.Mirror && img.Facts != nil && img.Facts.NoMirror != "" {
			return fmt.Errorf("image %s was prepared and imported, but cannot be installed on a mirror: %s", img.Name, img.Facts.NoMirror)
		}
		if err == nil && p.Network {
			return checkAppliesNetwork(img)
		}
		return err
	})(cmd, args)
}

// checkAppliesNetwork reports an override that --network could not remove, such as one in a YAML flow mapping.
func checkAppliesNetwork(img types.Image) error {
	if img.Facts == nil || img.Facts.Network == nil || img.Facts.Network.OverriddenBy == "" {
		return nil
	}
	return fmt.Errorf("image %s was prepared and imported, but %s still overrides the network settings; "+
		"remove its network key in a --run script", img.Name, img.Facts.Network.OverriddenBy)
}

// file prepares a file. The result appears under its name only when it is complete.
func (p *preparing) file(ctx context.Context, name string) error {
	_, err := os.Lstat(p.out)
	if err == nil {
		return &cli.ConflictError{Err: fmt.Errorf("%s already exists; remove it, or specify a different --output", p.out)}
	}
	f, err := OpenImage(name)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	src, err := openDisk(f)
	if err != nil {
		return fmt.Errorf("cannot prepare %s: %w", name, err)
	}
	return p.run(ctx, name, src, filepath.Dir(p.out), func(result string) error { return os.Rename(result, p.out) })
}

// openDisk also takes the manifest of an image that lpmos install --standalone has cached.
func openDisk(f *os.File) (*prepare.Disk, error) {
	if !images.IsManifestFile(f.Name()) {
		return prepare.OpenFile(f)
	}
	cached, err := images.OpenManifestFile(f.Name())
	if err != nil {
		return nil, err
	}
	return &prepare.Disk{Size: cached.Size(), Read: cached.Read}, nil
}

// run prepares src in a temporary directory below dir, and lets keep take the result.
func (p *preparing) run(ctx context.Context, name string, src *prepare.Disk, dir string, keep func(result string) error) error {
	work, err := os.MkdirTemp(dir, "lpmos-prepare-")
	if err != nil {
		return fmt.Errorf("cannot create a working directory: %w", err)
	}
	result, err := prepare.Run(ctx, src, work, p.Options)
	if err != nil {
		err = fmt.Errorf("cannot prepare %s: %w", name, err)
	} else {
		err = keep(result)
	}
	return errors.Join(err, os.RemoveAll(work))
}
