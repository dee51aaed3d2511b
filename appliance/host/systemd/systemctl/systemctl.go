// Package systemctl controls the node's service for lpmos setup. It is apart from package systemd
// because a running node starts no program.
package systemctl

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
)

// Booted reports whether systemd manages this host, as sd_booted(3) does.
func Booted() bool {
	_, err := os.Stat("/run/systemd/system")
	return err == nil
}

// Run runs systemctl VERB lpmos.service and waits for it.
func Run(ctx context.Context, verb string) error {
	if out, err := exec.CommandContext(ctx, "systemctl", verb, "lpmos.service").CombinedOutput(); err != nil {
		reason, _, _ := bytes.Cut(out, []byte("\n"))
		return fmt.Errorf("systemctl %s lpmos: %w: %s", verb, err, reason)
	}
	return nil
}
