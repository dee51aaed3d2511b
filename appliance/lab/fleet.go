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
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// A simulated fleet is one process on its own cable: this binary, run as "lab fleet". Its output goes
// to the client that requested it, and it stops when that client disconnects.

// errFleet is one fleet too many, or a rack without room for one.
var errFleet = errors.New("cannot start a simulated fleet in this rack")

// fleetCard is the hardware address of every fleet's own card.
const fleetCard = "52:54:02:77:00:02"

// maxFleetPlan has room for the inventories of some hundred recorded machines.
const maxFleetPlan = 32 << 20

// endTrailer carries the fleet's error, after all its output.
const endTrailer = "Lab-Fleet-End"

// simulate runs the fleet that the request's body describes.
func (r *rack) simulate(w http.ResponseWriter, req *http.Request) {
	plan, err := io.ReadAll(http.MaxBytesReader(w, req.Body, maxFleetPlan))
	number, siteErr := strconv.Atoi(cmp.Or(req.URL.Query().Get("site"), "0"))
	site := Site(number)
	switch {
	case err != nil:
		reply(w, nil, badRequest{err})
		return
	case siteErr != nil || !slices.Contains(SitesOf(r.Nodes), site):
		reply(w, nil, badRequest{errors.New("specify a valid site for the fleet; run lpmos lab status to list sites")})
		return
	case !r.Simulated:
		reply(w, nil, fmt.Errorf("%w: the network has only 100 addresses; let lpmos lab sim create its own rack", errFleet))
		return
	case !r.fleets[site].acquire(req.Context()):
		reply(w, nil, fmt.Errorf("%w: another fleet is already running", errFleet))
		return
	}
	defer r.fleets[site].release()
	port := site.device("fleet")
	cable, err := site.plug(port, fleetPrefix)
	if err != nil {
		reply(w, nil, err)
		return
	}
	// The kernel would remove it only after a delay, and the next fleet needs the name.
	defer func() { _ = ip([]string{"link del " + port}) }()
	// The nodes' ARP caches still hold the previous fleet's MAC.
	err = cable.inside(func() error { return ip([]string{"link set " + cableEnd + " address " + fleetCard}) })
	if err == nil && r.IPv6 {
		err = cable.plugIPv6(ipv6Fleet, 0)
		defer func() { _ = ip([]string{"link del " + port + "v6"}) }()
	}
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
	return c.SimulateAt(ctx, 0, plan, out)
}

// SimulateAt is Simulate on the boot network of a site. Each site has room for one fleet.
func (c *Client) SimulateAt(ctx context.Context, site Site, plan []byte, out io.Writer) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, fmt.Sprint("http://rack/simulate?site=", site), bytes.NewReader(plan))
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
