package scenario

import (
	"context"
	"fmt"
	"strings"

	"github.com/lpmos/lpmos/appliance/lab"
)

// serialPortTimeout is what systemd prints when udev takes over 90 seconds to find the serial port, as it can in
// an emulated machine on a busy host. That boot never shows a login prompt, and the console is the only sign of it.
const serialPortTimeout = `Timed out waiting for device .*/dev/ttyS0`

// consoles is the part of lab.Client that reads the machines' serial consoles.
type consoles interface {
	WaitSerial(ctx context.Context, machine, pattern string, from int) (lab.Match, error)
}

// waitForPrompt waits for the login prompt of hostname, starting at console line from. It fails if none can appear.
func waitForPrompt(ctx context.Context, rack consoles, machine, hostname string, from int) (lab.Match, error) {
	prompt := hostname + " login:"
	found, err := rack.WaitSerial(ctx, machine, prompt+"|"+serialPortTimeout, from)
	if err != nil {
		return found, err
	}
	if !strings.Contains(found.Text, prompt) {
		return found, fmt.Errorf("the OS on %s booted too slowly to show a login prompt on its serial console; "+
			"try again when this host is less busy", machine)
	}
	return found, nil
}
