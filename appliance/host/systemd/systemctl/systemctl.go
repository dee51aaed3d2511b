// Package systemctl controls the node's service for lpmos setup. It is apart from package systemd
// because a running node starts no program.
package systemctl

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
)

// Booted reports whether systemd manages this host, as sd_booted(3) does.
func Booted() bool {
	_, err := os.Stat("/run/systemd/system")
	return err == nil
}

// Run runs systemctl VERB lpmos.service and waits for it.
func Run(ctx context.Context, verb string) error { return Command(ctx, verb, "lpmos.service") }

// Command runs systemctl and waits for it.
func Command(ctx context.Context, args ...string) error {
	if out, err := exec.CommandContext(ctx, "systemctl", args...).CombinedOutput(); err != nil {
		reason, _, _ := bytes.Cut(out, []byte("\n"))
		return fmt.Errorf("systemctl %s: %w: %s", strings.TrimSuffix(strings.Join(args, " "), ".service"), err, reason)
	}
	return nil
}
