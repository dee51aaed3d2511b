//go:build linux

package hostcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"syscall"

	"github.com/lpmos/lpmos/appliance"
	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/flock"
	"github.com/lpmos/lpmos/ui/api/client"
)

// maxStandaloneLog is the size from which the next run starts a new log file.
const maxStandaloneLog = 4 << 20

// standaloneVariables are the only configuration that a private node reads. None of them opens a port.
var standaloneVariables = []string{
	"LPMOS_CATALOG", "LPMOS_CATALOG_MIRROR", "LPMOS_FETCH_FROM", "LPMOS_KERNEL_ARGS", "LPMOS_LOG_LEVEL",
}

// RunStandalone runs the user's private node for as long as run.Use runs. If another command is running that node, it is
// shared, but never for an install: it would stop in the middle, when the other command ends.
func RunStandalone(ctx context.Context, run cli.StandaloneRun) error {
	dirs, err := cli.FindStandaloneDirs()
	if err != nil {
		return err
	}
	lock, err := lockStandalone(dirs)
	if errors.Is(err, flock.ErrHeld) && !run.Installs {
		running := client.AtTheNode(dirs.State)
		_, unreachable := running.WhoAmI(ctx)
		if unreachable == nil {
			return run.Use(ctx, running)
		}
	}
	if err != nil {
		return standaloneFailure(dirs, err)
	}
	defer func() { _ = lock.Close() }()

	var process appliance.Process
	if run.Installs {
		process.BootFiles, _, err = openBootImage(dirs.State)
	}
	if errors.Is(err, errNoBootImage) {
		return &cli.Hinted{Err: err,
			Hint: "use a release binary, or run: lpmos boot-image build --data-dir " + cli.ShellQuoted(dirs.State)}
	}
	if err != nil {
		return err
	}
	return runPrivateNode(ctx, dirs, &process, run)
}

func runPrivateNode(ctx context.Context, dirs cli.StandaloneDirs, process *appliance.Process, run cli.StandaloneRun) error {
	cfg, err := standaloneConfig(dirs)
	if err != nil {
		return err
	}
	logFile, err := openStandaloneLog(dirs.Log())
	if err != nil {
		return standaloneFailure(dirs, err)
	}
	defer func() { _ = logFile.Close() }()
	log := slog.New(slog.NewTextHandler(logFile, &slog.HandlerOptions{Level: cfg.Level()}))

	// The node outlasts Ctrl-C, because the command still has to ask it what state the server is in.
	nodeCtx, stopNode := context.WithCancel(context.WithoutCancel(ctx))
	ctx, stopCommand := context.WithCancel(ctx)
	ready := make(chan struct{})
	ended := make(chan error, 1)
	process.Private = &appliance.Private{ImageDir: dirs.Images(), Ready: func() { close(ready) }, ShowRecoveryKey: run.ShowRecoveryKey}
	go func() {
		ended <- appliance.Run(nodeCtx, cfg, cli.Version, log, process, appliance.Welcome{})
		stopCommand()
	}()
	select {
	case <-ready:
		err = run.Use(ctx, client.AtTheNode(dirs.State))
	case <-ctx.Done():
		err = ctx.Err()
	}
	stopNode()
	failure := <-ended
	if failure == nil || errors.Is(failure, context.Canceled) {
		return err
	}
	log.Error("the node failed", "err", failure)
	if err == nil {
		return nil // the command's work is done
	}
	return standaloneFailure(dirs, failure)
}

func standaloneConfig(dirs cli.StandaloneDirs) (config.Config, error) {
	getenv := func(name string) string {
		if slices.Contains(standaloneVariables, name) {
			return os.Getenv(name)
		}
		return ""
	}
	cfg, _, err := config.Load("", getenv, map[string]string{"name": "standalone", "election_timeout": "100ms"})
	cfg.DataDir = dirs.State
	cfg.NoSharing = true
	// The node has only its user's rights, so that user gains nothing by having it fetch from this host.
	cfg.FetchFrom = append(cfg.FetchFrom, "127.0.0.0/8", "::1/128")
	return cfg, err
}

// lockStandalone creates both directories and locks the cache. The node locks its data directory itself.
func lockStandalone(dirs cli.StandaloneDirs) (io.Closer, error) {
	for _, dir := range []string{dirs.State, dirs.Cache} {
		err := makePrivateDir(dir)
		if err != nil {
			return nil, err
		}
	}
	cache, err := os.Open(dirs.Cache)
	if err != nil {
		return nil, err
	}
	lock, err := flock.Lock(cache)
	if err != nil {
		_ = cache.Close()
		return nil, err
	}
	return lock, nil
}

func makePrivateDir(dir string) error {
	err := os.MkdirAll(dir, 0o700)
	if err != nil {
		return err
	}
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	// Under sudo -E, root would leave files that the user's next run cannot open.
	owner := info.Sys().(*syscall.Stat_t).Uid
	if int(owner) != os.Geteuid() {
		return fmt.Errorf("%s belongs to user %d: %w", dir, owner, fs.ErrPermission)
	}
	return os.Chmod(dir, 0o700)
}

func openStandaloneLog(path string) (*os.File, error) {
	info, err := os.Stat(path)
	if err == nil && info.Size() > maxStandaloneLog {
		_ = os.Rename(path, path+".1") // otherwise it keeps growing
	}
	return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
}

// standaloneFailure says what to do about a private node that cannot run.
func standaloneFailure(dirs cli.StandaloneDirs, err error) error {
	const elsewhere = "set XDG_STATE_HOME and XDG_CACHE_HOME to other directories"
	hint := "see " + dirs.Log() + "; if there is no unfinished install, you can delete that directory to start over"
	switch {
	case errors.Is(err, flock.ErrHeld), errors.Is(err, consensus.ErrInUse):
		return &cli.Hinted{Err: &cli.ConflictError{Err: errors.New("another lpmos command is running with --standalone")},
			Hint: "wait for it to finish; to install a second server at the same time, " + elsewhere}
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT), errors.Is(err, consensus.ErrStorage):
		hint = "free some disk space and run the same command again; keep " + dirs.State + ", which is needed to resume"
	case errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.EROFS), errors.Is(err, syscall.ENOTDIR):
		hint = "run the command as the owner of that directory, or " + elsewhere
	}
	return &cli.Hinted{Err: fmt.Errorf("the standalone node cannot run: %w", err), Hint: hint}
}
