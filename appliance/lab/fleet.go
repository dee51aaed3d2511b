package lab

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"syscall"
)

// A simulated fleet is one process on its own cable: this binary, run as "lab fleet". Its output goes
// to the client that requested it, and it stops when that client disconnects.

// errFleet is one fleet too many, or a rack without room for one.
var errFleet = errors.New("there is no room for a fleet")

// fleetPort is the near end of a fleet's cable.
const fleetPort = "fleet0"

// fleetCard is the hardware address of every fleet's own card.
const fleetCard = "52:54:02:77:00:02"

// maxFleetPlan has room for the inventories of some hundred recorded machines.
const maxFleetPlan = 32 << 20

// endTrailer carries the fleet's error, after all its output.
const endTrailer = "Lab-Fleet-End"

// simulate runs the fleet that the request's body describes.
func (r *rack) simulate(w http.ResponseWriter, req *http.Request) {
	plan, err := io.ReadAll(http.MaxBytesReader(w, req.Body, maxFleetPlan))
	switch {
	case err != nil:
		reply(w, nil, badRequest{err})
		return
	case !r.Simulated:
		reply(w, nil, fmt.Errorf("%w: its network has only a hundred addresses; lpmos lab sim builds its own rack", errFleet))
		return
	case !r.fleet.TryLock():
		reply(w, nil, fmt.Errorf("%w: another one is running", errFleet))
		return
	}
	defer r.fleet.Unlock()
	cable, err := plug(fleetPort, fleetPrefix)
	if err != nil {
		reply(w, nil, err)
		return
	}
	// The kernel would remove it only after a delay, and the next fleet needs the name.
	defer func() { _ = ip([]string{"link del " + fleetPort}) }()
	// The nodes' ARP caches still hold the previous fleet's MAC.
	err = cable.inside(func() error { return ip([]string{"link set " + cableEnd + " address " + fleetCard}) })
	if err != nil {
		cable.ns.Close()
		reply(w, nil, err)
		return
	}
	var complaint strings.Builder
	cmd := exec.CommandContext(req.Context(), r.Binary, "lab", "fleet")
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = termLimit
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(plan), flushed{w}, &complaint
	cmd.SysProcAttr = dieWithParent()
	w.Header().Set("Trailer", endTrailer)
	gone := make(chan error, 1)
	err = cable.start(cmd, func(err error) { gone <- err })
	cable.ns.Close() // the process holds it
	if err == nil {
		err = <-gone
	}
	if err != nil {
		said := strings.TrimPrefix(strings.TrimSpace(complaint.String()), "error: ")
		w.Header().Set(endTrailer, strings.ReplaceAll(cmp.Or(said, err.Error()), "\n", "; "))
	}
}

// flushed sends every line on as it comes.
type flushed struct{ w http.ResponseWriter }

func (f flushed) Write(p []byte) (int, error) {
	n, err := f.w.Write(p)
	if err == nil {
		err = http.NewResponseController(f.w).Flush()
	}
	return n, err
}

// Simulate boots a simulated fleet on the rack's network: it runs "lab fleet" in its own namespace,
// with plan as input and out as output, and returns its error. The fleet stops when ctx ends.
func (c *Client) Simulate(ctx context.Context, plan []byte, out io.Writer) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://rack/simulate", bytes.NewReader(plan))
	if err != nil {
		return fmt.Errorf("rack: %w", err)
	}
	resp, err := c.do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if _, err := io.Copy(out, resp.Body); err != nil {
		return fmt.Errorf("rack: lost the connection to the fleet: %w", err)
	}
	if said := resp.Trailer.Get(endTrailer); said != "" {
		return errors.New(said)
	}
	return nil
}
