//go:build linux

package imagecmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/images/catalog"
	"github.com/lpmos/lpmos/images/prepare"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// This file has both sides of the child process of lpmos install --prepare. Only the child runs as root. It turns one
// file into another, and gets no credentials for the node.

// childJob is sent on the child's stdin. The child stops when stdin closes, because a user cannot signal root's process.
type childJob struct {
	CheckOnly bool
	Recipes   []catalog.Entry
	Env       map[string]string // sudo drops these, and a proxy's password must not appear among the arguments
}

var childVariables = []string{"http_proxy", "https_proxy", "no_proxy", "HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY", "SSL_CERT_FILE"}

func childEnvironment() map[string]string {
	env := map[string]string{}
	for _, variable := range childVariables {
		env[variable] = os.Getenv(variable)
	}
	return env
}

func adoptEnvironment(env map[string]string) {
	for _, variable := range childVariables {
		if env[variable] != "" {
			_ = os.Setenv(variable, env[variable]) // the value comes from an environment, so it is valid
		}
	}
}

func canBecomeRoot() bool {
	_, err := exec.LookPath("sudo")
	return err == nil || os.Geteuid() == 0
}

// CheckPrepareHost refuses a host that cannot prepare an image for arch, which may be empty. A dry run leaves out the
// checks that need root.
func CheckPrepareHost(ctx context.Context, notes io.Writer, arch string, dryRun bool) error {
	if arch != "" {
		if err := prepare.CheckArch(arch); err != nil {
			return fmt.Errorf("--prepare: %w", err)
		}
	}
	notice := "to prepare an image, its programs run as root on this computer"
	if os.Geteuid() != 0 {
		if !canBecomeRoot() {
			return errors.New("--prepare needs sudo, which is not installed; install sudo, or run this command as root")
		}
		notice += "; only lpmos image prepare runs under sudo"
	}
	if dryRun {
		return nil
	}
	cli.Row(notes, notice)
	// sudo -v would not do: it can prompt a user who needs no password, and says nothing about loop devices.
	return runChild(ctx, notes, childJob{CheckOnly: true}, "-")
}

// PrepareCopy prepares a stored image with these flags of lpmos image prepare, and imports the result under name.
func PrepareCopy(ctx context.Context, c *client.Client, notes io.Writer, source types.Image, name string, flags []string) error {
	ctx, stop := outlastTerminal(ctx)
	defer stop()
	recipes, err := recipesOf(ctx, c)
	if err != nil {
		return err
	}
	work, err := os.MkdirTemp(cmp.Or(os.Getenv("TMPDIR"), "/var/tmp"), "lpmos-prepare-") // /tmp is often in memory
	if err != nil {
		return fmt.Errorf("cannot create a working directory: %w", err)
	}
	defer func() {
		if os.RemoveAll(work) != nil { // a killed child leaves root's files
			cli.Row(notes, "warning: cannot remove "+work+"; delete it as root")
		}
	}()
	input := filepath.Join(work, source.Name+".raw")
	output := filepath.Join(work, name+".raw")
	remote, err := images.OpenRemote(source.Digest, func(path string) (io.ReadCloser, error) { return c.ImageData(ctx, path) })
	if err == nil {
		err = (&prepare.Disk{Size: remote.Size(), Read: remote.Read}).Save(ctx, input)
	}
	if err != nil {
		return fmt.Errorf("cannot copy image %s to %s: %w", source.Name, filepath.Dir(work), err)
	}
	job := childJob{Recipes: recipes, Env: childEnvironment()}
	err = runChild(ctx, notes, job, slices.Concat([]string{input, "--output", output}, flags)...)
	if err != nil {
		return err
	}
	// Another run may have finished first. Replacing its result would revoke the approvals for it.
	other, err := findImage(ctx, c, name)
	if err == nil && other.Copies != nil && len(other.Copies.Complete) > 0 {
		return nil
	}
	order := types.ImageOrder{Name: name, OSType: source.OSType, OSVersion: source.OSVersion}
	order.Replace = err == nil // an earlier result whose data is lost
	_ = os.Remove(input)       // the node may need the space
	var p preparing
	p.Log = func(format string, a ...any) { cli.Row(notes, fmt.Sprintf(format, a...)) }
	p.Log("importing the result as %s", name)
	_, err = p.upload(ctx, c, order, output)
	return err
}

// startAsRoot starts this program as root, and sends it the job. Closing the returned stdin stops it.
func startAsRoot(ctx context.Context, stdout, stderr io.Writer, job any, args ...string) (stdin io.WriteCloser, wait func() error, err error) {
	program, err := os.Executable() // sudo has a PATH of its own
	if err != nil {
		return nil, nil, err
	}
	words := append([]string{program}, args...)
	if os.Geteuid() != 0 {
		words = slices.Insert(words, 0, "sudo", "--")
	}
	child := exec.CommandContext(ctx, words[0], words[1:]...)
	child.Stdout = stdout
	child.Stderr = stderr
	stdin, err = child.StdinPipe()
	if err != nil {
		return nil, nil, err
	}
	child.Cancel = stdin.Close
	if err := child.Start(); err != nil {
		return nil, nil, err
	}
	_ = json.NewEncoder(stdin).Encode(job) // Wait reports a child that has exited
	return stdin, child.Wait, nil
}

func runChild(ctx context.Context, notes io.Writer, job childJob, args ...string) error {
	_, wait, err := startAsRoot(ctx, nil, notes, job, append([]string{"image", "prepare", "--for-install"}, args...)...)
	if err != nil {
		return err
	}
	if err := wait(); err != nil {
		return cmp.Or(ctx.Err(), fmt.Errorf("--prepare failed (%w), and no machine was changed; fix the error above, "+
			"or run this command on a Linux host where you have root access", err))
	}
	return nil
}

func (p *preparing) addChildMode(cmd *cobra.Command) {
	isChild := cmd.Flags().Bool("for-install", false, "run as the child process of lpmos install --prepare")
	cmd.Flag("for-install").Hidden = true
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !*isChild {
			return run(cmd, args)
		}
		return p.forInstall(cmd, func() error { return run(cmd, args) })
	}
}

// forInstall is the child's side. run prepares the file.
func (p *preparing) forInstall(cmd *cobra.Command, run func() error) error {
	var job childJob
	stdin := cmd.InOrStdin()
	if err := json.NewDecoder(stdin).Decode(&job); err != nil {
		return fmt.Errorf("--for-install is reserved for lpmos install --prepare: %w", err)
	}
	if job.CheckOnly {
		return prepare.CheckRoot()
	}
	p.Recipes = job.Recipes
	adoptEnvironment(job.Env)
	ctx, cancel := context.WithCancel(cmd.Context())
	defer cancel()
	go func() {
		_, _ = io.Copy(io.Discard, stdin)
		cancel()
	}()
	cmd.SetContext(ctx)
	// The user has to read the result, which is in a private directory, and packages expect the usual umask.
	syscall.Umask(0o022)
	return run()
}
