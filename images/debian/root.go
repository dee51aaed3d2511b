package debian

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// Bootstrap returns a command that has mmdebstrap install a release of Debian into target, a folder or
// a tar file. It needs root, and the folder work for as long as it runs.
//
// The new system keeps the mirror in its sources, and the host's proxy in /etc/apt/apt.conf.d/99mmdebstrap.
func Bootstrap(ctx context.Context, work, release, target string, options ...string) (*exec.Cmd, error) {
	m, err := findMirror(ctx)
	if err != nil {
		return nil, err
	}
	keys, conf := filepath.Join(work, "keys"), filepath.Join(work, "apt.conf")
	if err := writeKeys(keys); err != nil {
		return nil, err
	}
	// mmdebstrap does not read how the host's apt reaches a mirror.
	network, err := run(ctx, "", "apt-config", "dump", "--no-empty", "Acquire::http", "Acquire::https", "Acquire::Check-Valid-Until", "Acquire::Check-Date")
	if err != nil {
		return nil, err
	}
	// The user _apt could not read keys below a private folder.
	if err := os.WriteFile(conf, append(network, "APT::Sandbox::User \"root\";\n"...), 0o600); err != nil {
		return nil, err
	}
	args := append([]string{"--mode=root", "--keyring=" + keys, "--aptopt=" + conf}, options...)
	// With mounts of its own, a killed build leaves nothing mounted below the target.
	cmd := exec.CommandContext(ctx, "unshare", append(append([]string{"--mount", "mmdebstrap"}, args...), release, target, "-")...)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.Stdin = strings.NewReader(m.sources(release, "main"))
	return cmd, nil
}
