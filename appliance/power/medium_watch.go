package power

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// A BMC streams an ISO from the one node that its URL names. Replacing the ISO interrupts a boot, so it stays while
// that node is up, whoever leads. If the node is down, the same ISO is inserted from another node. The machine is
// not restarted again, because its OS may be running by then.

// isoGraceChecks is how many checks in a row may find the node down before the ISO is replaced.
const isoGraceChecks = 2

// liveBootURLs lists the boot ports of the nodes that are up.
func (c *Controller) liveBootURLs() (urls []string) {
	for _, node := range c.Relay.Topology().Nodes {
		if node.Reachable {
			urls = append(urls, node.BootURLs...)
		}
	}
	return urls
}

// isServed reports whether the URL names a node that is up. It may come from a BMC, so it is never fetched.
func (c *Controller) isServed(iso string) bool {
	return slices.ContainsFunc(c.bootURLs(), func(base string) bool {
		withoutDefaultPort := strings.TrimSuffix(base, ":80")
		return strings.HasPrefix(iso, base+"/") || strings.HasPrefix(iso, withoutDefaultPort+"/")
	})
}

// awaitMediumBoot keeps the ISO readable, and returns only if no agent reports.
func (j *job) awaitMediumBoot(ctx context.Context, since time.Time) error {
	needsCheck := j.iso == "" // the previous leader has inserted it
	interrupted := false
	down := 0
	pause := j.waits.status
	for j.since(since) < j.waits.medium {
		if err := plain.Sleep(ctx, min(pause, j.waits.medium-j.since(since))); err != nil {
			return err
		}
		if j.iso == "" || j.isServed(j.iso) {
			down = 0
		} else {
			down++
			needsCheck = true // even after a short outage, the BMC may have dropped the ISO
		}
		inGrace := down > 0 && down <= isoGraceChecks
		if !needsCheck || inGrace || !j.m.HasVirtualMedium() {
			continue
		}
		wasLost, err := j.restoreISO(ctx)
		interrupted = interrupted || wasLost
		switch {
		case err == nil:
			needsCheck = false
			down = 0
			pause = j.waits.status
		case ctx.Err() != nil || bmc.KindOf(err) == bmc.KindPassword: // retries could lock the account
			return err
		default:
			j.Log.Warn("failed to remount the boot ISO; will retry", "machine", j.m.Name, "reason", j.problemOf(err).Text)
			pause = min(2*pause, j.waits.poll)
		}
	}
	return j.errNoAgent(interrupted)
}

// restoreISO inserts the ISO again if the drive is empty, or if the node that served it is down.
func (j *job) restoreISO(ctx context.Context) (wasLost bool, err error) {
	defer j.disconnect()
	if err := j.refresh(ctx); err != nil {
		return false, err
	}
	reader, canRead := j.driver.(bmc.MediaReader)
	if !canRead {
		return false, nil
	}
	inserted, err := reader.Inserted(ctx)
	if err != nil {
		return false, err
	}
	switch {
	case inserted == "":
	case j.isOtherMachinesISO(inserted):
		return true, nil
	case j.iso == "":
		if strings.HasPrefix(inserted, "http://") { // some BMCs show only the file name
			j.iso = inserted
		}
		return false, nil
	case j.isServed(j.iso):
		return false, nil
	}
	if err := j.insertMedium(ctx); err != nil {
		return true, err
	}
	j.Log.Warn("remounted the boot ISO after the BMC lost access to it", "machine", j.m.Name)
	// This helps firmware that tries again. Many BMCs refuse it during POST, when the first override still applies.
	_ = reader.BootMediumOnce(ctx)
	return true, nil
}

func (j *job) errNoAgent(interrupted bool) error {
	silence := fmt.Sprintf("the agent did not connect within %.0f minutes", j.waits.medium.Minutes())
	if interrupted {
		return &bmc.Error{Kind: fleet.ProblemNetboot,
			Text: "the BMC lost access to the boot ISO while the machine was booting, and " + silence,
			Hint: "Boot the machine again: lpmos machine power " + j.m.Name + " restart --netboot"}
	}
	network := "the machine's network"
	if j.m.Ticket != nil {
		network = j.m.Ticket.Uplink.String()
	}
	return &bmc.Error{Kind: fleet.ProblemNetboot,
		Text: "the machine was powered on to boot from virtual media, but " + silence,
		Hint: "Check the console. If the ISO did not boot, check that the BMC can reach the node. " +
			"Otherwise, check that " + network + " has a route to the node."}
}
