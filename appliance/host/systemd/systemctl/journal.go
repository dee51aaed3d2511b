package systemctl

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
)

// Journal returns the last lines of the service's log, each after its time and sender.
func Journal(ctx context.Context, lines int) ([]byte, error) {
	out, err := exec.CommandContext(ctx, "journalctl", "--unit=lpmos.service", "--output=short-iso", "--quiet", "--lines="+strconv.Itoa(lines)).Output()
	if err != nil {
		return nil, fmt.Errorf("journalctl -u lpmos: %w", err)
	}
	if len(out) == 0 {
		return nil, errors.New("journalctl -u lpmos returned no entries for the current user")
	}
	return out, nil
}
