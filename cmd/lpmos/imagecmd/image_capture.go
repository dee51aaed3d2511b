//go:build linux

package imagecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/images/capture"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// capturing is one "lpmos image capture".
type capturing struct {
	preparing
	exclude, keep []string
	dryRun, yes   bool

	cmd         *cobra.Command
	node        *cli.Node
	destination []string // for ssh
	selection   capture.Selection
}

// ImageCapture returns the command. sshArgs reads the value of --ssh, as lpmos install does.
func ImageCapture(node *cli.Node, sshArgs func(string) ([]string, error)) *cobra.Command {
	c := &capturing{node: node}
	var isChild bool
	cmd := &cobra.Command{Use: "capture", Short: "Copy a running Linux machine into an image", Args: cobra.NoArgs,
		Long: "Copies the files of a running Linux machine over SSH, and turns them into an image that also fits a smaller\n" +
			"disk. Nothing is written to that machine's disks. Each clone gets its own machine ID, host keys, hostname and\n" +
			"address. Passwords are locked, and private keys and the hidden files of home directories are left out, unless\n" +
			"--keep names them. Stop databases, containers and virtual machines first.\n\n" +
			"The machine needs ext4 or XFS on a GPT disk, with or without LVM, and a login as root or with passwordless sudo.\n" +
			"A review comes first. All flags of lpmos image prepare apply to the result.\n\n" +
			"Building the image requires root or sudo. The machine's programs run as root on this host, so capture only\n" +
			"machines you trust.",
		Example: "  lpmos image capture --ssh teacher@pc-01 --as lab --dry-run\n" +
			"  # Keep the passwords and the settings of one account, and leave out a home directory\n" +
			"  lpmos image capture --ssh teacher@pc-01 --as lab --keep /etc/shadow --keep /home/pupil --exclude /home/teacher\n" +
			"  # Write a file, without a node and without a prompt\n" +
			"  lpmos image capture --ssh root@192.0.2.10 --output web.raw --yes",
		RunE: func(cmd *cobra.Command, args []string) error {
			parent := cmd.Context()
			ctx, stop := outlastTerminal(parent)
			defer stop()
			cmd.SetContext(ctx)
			defer cmd.SetContext(parent)
			if isChild {
				return buildAsChild(cmd)
			}
			c.cmd = cmd
			if err := c.readCaptureFlags(sshArgs); err != nil {
				return err
			}
			if c.out != "" {
				return c.toFile()
			}
			return node.With(c.toNode)(cmd, args)
		}}
	c.addFlags(cmd)
	f := cmd.Flags()
	f.StringVar(&c.CapturedFrom, "ssh", "", "capture the machine at this `[user@]host[:port]`")
	f.StringArrayVar(&c.exclude, "exclude", nil, "leave out this `path`, which may contain * and ?; may be repeated")
	f.StringArrayVar(&c.keep, "keep", nil, "keep this `path`, which is left out by default, such as /etc/shadow for the passwords; may be repeated")
	f.BoolVar(&c.dryRun, "dry-run", false, "show the review, and copy nothing")
	f.BoolVar(&c.yes, "yes", false, "do not ask for confirmation")
	f.BoolVar(&isChild, childFlag, false, "run as the child process that builds the image")
	cmd.Flag(childFlag).Hidden = true
	cmd.Flag("as").Usage = "import the result under this `name`"
	cmd.Flag("output").Usage = "write the raw disk image to this new `file` instead of importing it"
	return cmd
}

func (c *capturing) readCaptureFlags(sshArgs func(string) ([]string, error)) (err error) {
	if c.CapturedFrom == "" {
		return &cli.UsageError{Err: errors.New("specify the machine with --ssh, such as --ssh teacher@pc-01")}
	}
	if c.as == "" && c.out == "" {
		return &cli.UsageError{Err: errors.New("specify --as NAME to import the image, or --output FILE to write a file")}
	}
	if c.destination, err = sshArgs(c.CapturedFrom); err != nil {
		return &cli.UsageError{Err: err}
	}
	if c.selection, err = capture.NewSelection(c.exclude, c.keep); err != nil {
		return &cli.UsageError{Err: err}
	}
	return c.readFlags()
}

func (c *capturing) toFile() error {
	if _, err := os.Lstat(c.out); err == nil {
		return &cli.ConflictError{Err: fmt.Errorf("%s already exists; remove it, or specify a different --output", c.out)}
	}
	access := fmt.Sprintf("Whoever can read %s, or has a clone, can read everything in the image.", c.out)
	return c.capture(filepath.Dir(c.out), access, func(result string) error {
		if err := os.Rename(result, c.out); err != nil {
			return err
		}
		return c.node.Print(c.cmd.OutOrStdout(), map[string]string{"file": c.out}, func(w io.Writer) { cli.Row(w, c.out) })
	})
}

func (c *capturing) toNode(cmd *cobra.Command, api *client.Client, _ []string) error {
	ctx := cmd.Context()
	if _, err := api.Images(ctx); err != nil { // this error says how to sign in
		return err
	}
	who, err := api.WhoAmI(ctx)
	if err != nil {
		return err
	}
	if who.Role != people.Admin {
		return &client.Error{Problem: *types.NewProblem(http.StatusForbidden,
			"importing the captured image requires the admin role; use an admin's token, or write a file with --output")}
	}
	if err := c.checkTarget(ctx, api, types.Image{}); err != nil {
		return err
	}
	if c.ForMetal {
		if c.Recipes, err = recipesOf(ctx, api); err != nil {
			return err
		}
	}
	access := "Admins can download the image, whoever may install it or has a clone can read it, and every node stores it unencrypted."
	if old, err := findImage(ctx, api, c.as); err == nil {
		access += fmt.Sprintf(" It replaces image %s (imported %s).", old.Name, cli.When(old.CreatedAt))
	}
	// /tmp is often in memory.
	return c.capture(cmp.Or(os.Getenv("TMPDIR"), "/var/tmp"), access, func(result string) error {
		c.Log("importing the result as %s", c.as)
		img, err := c.upload(ctx, api, types.ImageOrder{Name: c.as, Replace: c.replace, AllowUnencrypted: c.allowUnencrypted}, result)
		if err != nil {
			return err
		}
		return c.node.Print(cmd.OutOrStdout(), img, func(w io.Writer) {
			cli.Row(w, "captured", img.Name, cli.Size(img.SizeBytes), "stored "+cli.Size(img.StoredBytes), img.Digest)
			sayCopies(w, img)
		})
	})
}

// capture builds the image in a temporary directory below dir, and lets keep take the result. access says who can
// read it there.
func (c *capturing) capture(dir, access string, keep func(result string) error) error {
	ctx := c.cmd.Context()
	if err := c.checkRoot(ctx); err != nil {
		return err
	}
	session, err := capture.Dial(ctx, c.destination)
	if err != nil {
		return c.failure(err)
	}
	defer session.Close()
	source, err := capture.Inspect(ctx, session, c.selection, c.Options)
	if err != nil {
		return c.failure(err)
	}
	if err := source.CheckHost(dir); err != nil {
		return err
	}
	show := func(w io.Writer) { showCaptureReview(w, c.CapturedFrom, source.Review, access) }
	if c.dryRun {
		c.node.OfferCommand(c.cmd, "--yes")
		return c.node.Print(c.cmd.OutOrStdout(), source.Review, show)
	}
	if err := c.confirm(show); err != nil {
		return err
	}
	work, err := os.MkdirTemp(dir, "lpmos-capture-")
	if err != nil {
		return fmt.Errorf("cannot create a working directory: %w", err)
	}
	defer func() {
		if os.RemoveAll(work) != nil { // a killed child leaves root's files
			cli.Row(cli.Notes(c.cmd), "warning: cannot remove "+work+"; delete it as root")
		}
	}()
	start := time.Now()
	c.Log = stepLog(c.cmd, start, c.node.JSON)
	result, err := c.build(ctx, source, session, work, start)
	if err != nil {
		return c.failure(err)
	}
	return keep(result)
}

func (c *capturing) failure(err error) error {
	return cmp.Or(c.cmd.Context().Err(), fmt.Errorf("cannot capture %s: %w", c.CapturedFrom, err))
}

// checkRoot makes sudo ask for its password before the work starts. A dry run needs no root.
func (c *capturing) checkRoot(ctx context.Context) error {
	if !canBecomeRoot() {
		return errors.New("building the image needs sudo, which is not installed; install sudo, or run this command as root")
	}
	if c.dryRun {
		return nil
	}
	return c.runCaptureChild(ctx, captureJob{CheckOnly: true}, func(io.Writer) error { return nil })
}

func (c *capturing) confirm(show func(io.Writer)) error {
	if !c.node.JSON || !c.yes {
		if err := cli.Table(c.cmd.ErrOrStderr(), show); err != nil {
			return err
		}
	}
	if c.yes {
		return nil
	}
	if !cli.IsTerminal(c.cmd.InOrStdin()) {
		return &cli.Hinted{Err: &cli.UsageError{Err: errors.New("standard input is not a terminal; nothing was copied")},
			Hint: "confirm the review with --yes"}
	}
	answer, err := cli.PromptLine(c.cmd, "Type yes to capture this machine: ")
	if err == nil && !strings.EqualFold(answer, "yes") {
		return errors.New("not confirmed; nothing was copied")
	}
	return err
}
