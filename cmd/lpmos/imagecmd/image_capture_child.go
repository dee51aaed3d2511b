//go:build linux

package imagecmd

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/images/capture"
	"github.com/lpmos/lpmos/images/prepare"
)

// This file has both sides of the child process of lpmos image capture. Only the child runs as root. It gets neither the
// SSH connection nor credentials for the node.

const childFlag = "build-as-root"

// The files in the work directory.
const (
	copyFile   = "copy.raw"
	resultFile = "result.raw"
)

// captureJob is the first line on the child's stdin, and the source's files follow. The child stops when stdin closes.
// If it fails, it prints the reason on stdout.
type captureJob struct {
	CheckOnly bool
	Work      string
	Plan      capture.Plan
	Options   prepare.Options
	Env       map[string]string
	Start     time.Time
	Quiet     bool
}

// build copies the source into work, and returns the name of the prepared image.
func (c *capturing) build(ctx context.Context, source *capture.Capture, session *capture.Session, work string, start time.Time) (string, error) {
	work, err := filepath.Abs(work)
	if err != nil {
		return "", err
	}
	c.Log("copying the bootloader, and creating the filesystems")
	if err := source.WriteDisk(ctx, filepath.Join(work, copyFile)); err != nil {
		return "", err
	}
	job := captureJob{Work: work, Plan: source.Plan, Options: c.Options, Env: childEnvironment(), Start: start, Quiet: c.node.JSON}
	job.Options.Packages = slices.Concat(c.Packages, source.Review.AddedPackages)
	var changed []string
	err = c.runCaptureChild(ctx, job, func(child io.Writer) (err error) {
		defer session.Close()
		changed, err = source.SendFiles(child)
		return err
	})
	if err == nil && len(changed) > 0 {
		notes := cli.Notes(c.cmd)
		cli.Row(notes, "warning: these files changed while they were read, and may be incomplete in the image:")
		for _, line := range firstOf(changed, 50) {
			cli.Row(notes, "  "+line)
		}
	}
	return filepath.Join(work, resultFile), err
}

// runCaptureChild lets feed write to the child, and waits for it.
func (c *capturing) runCaptureChild(ctx context.Context, job captureJob, feed func(io.Writer) error) error {
	var reason strings.Builder
	stdin, wait, err := startAsRoot(ctx, &reason, c.cmd.ErrOrStderr(), job, "image", "capture", "--"+childFlag)
	if err != nil {
		return err
	}
	feedErr := feed(stdin)
	if feedErr != nil {
		_ = stdin.Close() // it is a pipe
	}
	err = wait()
	switch {
	case feedErr != nil && (err == nil || !errors.Is(feedErr, syscall.EPIPE)):
		return feedErr
	case err != nil && reason.Len() > 0:
		return errors.New(reason.String())
	case err != nil:
		return fmt.Errorf("building the image as root failed (%w); run this command on a Linux host where you may use sudo", err)
	}
	return nil
}

// buildAsChild is the child's side.
func buildAsChild(cmd *cobra.Command) error {
	stdin := bufio.NewReaderSize(cmd.InOrStdin(), 256<<10)
	var job captureJob
	line, _ := stdin.ReadBytes('\n') // an incomplete line is invalid JSON
	if err := json.Unmarshal(line, &job); err != nil {
		return fmt.Errorf("--%s is reserved for lpmos image capture itself: %w", childFlag, err)
	}
	err := prepare.CheckRoot()
	if err == nil && !job.CheckOnly {
		err = job.build(cmd, stdin)
	}
	if err != nil {
		_, _ = fmt.Fprint(cmd.OutOrStdout(), err) // the exit status also tells the parent
		return &cli.ExitStatus{Code: cli.ExitError}
	}
	return nil
}

func (job captureJob) build(cmd *cobra.Command, stdin io.Reader) error {
	ctx, cancel := context.WithCancel(cmd.Context())
	defer cancel()
	copyName := filepath.Join(job.Work, copyFile)
	defer func() { // the parent may have been killed
		_ = os.Remove(copyName)
		_ = os.Remove(job.Work) // this fails if it holds the result
	}()
	adoptEnvironment(job.Env)
	syscall.Umask(0o022) // packages expect it
	p := preparing{Options: job.Options, out: filepath.Join(job.Work, resultFile)}
	p.Log = stepLog(cmd, job.Start, job.Quiet)
	p.ScriptOutput = cmd.ErrOrStderr()

	progress := copyProgress{log: p.Log, total: uint64(job.Plan.FileBytes), shown: time.Now()}
	if !job.Quiet {
		progress.terminal = cli.Terminal(cmd.ErrOrStderr())
	}
	p.Log("copying %s of files", cli.Size(progress.total))
	err := job.Plan.Unpack(ctx, copyName, stdin, progress.add)
	progress.clear()
	if err != nil {
		return err
	}
	p.Log("copied %s", cli.Size(progress.done))
	go func() {
		_, _ = io.Copy(io.Discard, stdin)
		cancel()
	}()
	if err := p.file(ctx, copyName); err != nil {
		return err
	}
	// The result belongs to the user, and to nobody else.
	var owner syscall.Stat_t
	if err := errors.Join(job.Plan.CheckResult(p.out), syscall.Stat(job.Work, &owner)); err != nil {
		return err
	}
	return errors.Join(os.Chmod(p.out, 0o600), os.Lchown(p.out, int(owner.Uid), int(owner.Gid)))
}

// copyProgress redraws a bar on a terminal, and otherwise logs a line now and then.
type copyProgress struct {
	terminal    io.Writer
	log         func(string, ...any)
	done, total uint64
	shown       time.Time
}

func (p *copyProgress) add(bytes int64) {
	p.done += uint64(bytes)
	switch since := time.Since(p.shown); {
	case p.terminal != nil && since > 200*time.Millisecond:
		_, _ = fmt.Fprint(p.terminal, cli.ClearLine, cli.Transferred(p.done, max(p.done, p.total)))
	case since > 10*time.Second:
		p.log("%s", cli.Transferred(p.done, max(p.done, p.total)))
	default:
		return
	}
	p.shown = time.Now()
}

func (p *copyProgress) clear() {
	if p.terminal != nil {
		_, _ = fmt.Fprint(p.terminal, cli.ClearLine)
	}
}
