package bmc

import (
	"context"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// One BMC may manage several systems: a host with its GPU board or DPU, or the nodes of a blade.

const (
	systemsPath = rootPath + "Systems"
	// maxSystems is how many systems of one BMC are searched for the machine.
	maxSystems = 64
	// maxNamed is how many of them an error names.
	maxNamed = 8
)

// systems are the members of a BMC's collection.
type systems struct {
	paths  []string
	more   bool // there are others, beyond the limit
	shown  []resource
	failed []string // the paths of those that could not be read
	empty  []string // those of them that answer like an empty slot
	reason error    // why the last of the others could not be read
}

func (d *redfishDriver) listSystems(ctx context.Context) (all systems, err error) {
	all.paths, all.more, err = d.members(ctx, systemsPath, maxSystems)
	if httpStatus(err) == http.StatusNotFound {
		all.paths, all.more, err = d.members(ctx, systemsPath+"/", maxSystems)
	}
	all.failed = all.paths
	return all, err
}

func (all systems) isOne() bool { return len(all.paths) == 1 && !all.more }

// read tries the systems that have not been shown yet.
func (all *systems) read(ctx context.Context, get func(context.Context, string) (resource, error)) error {
	unread, silent := all.failed, 0
	all.failed = nil
	all.empty = nil
	all.reason = nil
	for _, path := range unread {
		system, err := get(ctx, path)
		if err == nil {
			all.shown = append(all.shown, system)
			continue
		}
		if isUnanswered(err) {
			silent++
		}
		if silent > 1 || KindOf(err) != "" || ctx.Err() != nil { // the trouble is not with this member
			return err
		}
		all.failed = append(all.failed, path)
		if isEmptySlot(err) {
			all.empty = append(all.empty, path)
		} else {
			all.reason = err
		}
	}
	return nil
}

// findSystem never guesses between two machines.
func (d *redfishDriver) findSystem(ctx context.Context) (string, error) {
	if d.target.System != "" {
		return d.namedSystem(ctx)
	}
	all, err := d.listSystems(ctx)
	switch {
	case err != nil:
		return "", err
	case len(all.paths) == 0:
		return "", &Error{Kind: KindRefused, Glitch: true, Text: "the BMC lists no systems",
			Hint: "If the BMC just started, try again in a few minutes. Otherwise, check that the address belongs to a server BMC."}
	case all.isOne():
		return all.paths[0], nil
	}
	// A member that fails is waited for only if the choice depends on it.
	for _, get := range []func(context.Context, string) (resource, error){d.getOnce, d.get} {
		if err := all.read(ctx, get); err != nil {
			return "", err
		}
		found, err := d.choose(ctx, all)
		if found != "" || err != nil {
			return found, err
		}
		if len(all.failed) == 0 {
			break
		}
	}
	return "", d.errNoChoice(all)
}

// choose returns the system that the machine's ids single out, or "". An id that several share shows nothing,
// and a system that has failed may share it too.
func (d *redfishDriver) choose(ctx context.Context, all systems) (string, error) {
	sameUUID := keep(all.shown, func(r resource) bool { return fleet.SameUUID(r.UUID, d.target.UUID) })
	sameSerial := keep(all.shown, func(r resource) bool { return r.hasSerial(d.target.Serial) })
	if all.mayHideMachine() {
		for _, shared := range d.target.SharedIDs {
			sameUUID = keep(sameUUID, func(r resource) bool { return !fleet.SameUUID(r.UUID, shared) })
			sameSerial = keep(sameSerial, func(r resource) bool { return !r.hasSerial(shared) })
		}
	}
	if len(sameUUID) == 1 && !all.mayHideTwinOf(sameUUID[0]) {
		return sameUUID[0].Path, nil
	}
	if len(sameUUID) == 0 && len(sameSerial) == 1 && !all.mayHideMachine() {
		return sameSerial[0].Path, nil
	}

	sameMAC, otherMACs, err := d.compareMACs(ctx, all.shown)
	if err != nil {
		return "", err
	}
	if len(sameMAC) == 1 {
		return sameMAC[0].Path, nil
	}
	candidates := keep(all.shown, resource.canBoot)
	for _, matching := range [][]resource{sameSerial, sameMAC, sameUUID} { // the best id counts
		if len(matching) > 0 {
			candidates = keep(matching, resource.isMachine)
		}
	}
	onlySerial := len(sameUUID) == 0 && len(sameSerial) == 1
	switch {
	case len(sameUUID) == 1 && !slices.Contains(otherMACs, sameUUID[0].Path):
		return sameUUID[0].Path, nil
	case onlySerial && d.serialIdentifies(sameSerial[0], all, slices.Contains(otherMACs, sameSerial[0].Path)):
		return sameSerial[0].Path, nil
	case len(candidates) == 1 && !all.mayHideMachine() && !candidates[0].isDPU():
		return candidates[0].Path, nil
	}
	return "", nil
}

// compareMACs returns the systems that list one of the machine's MACs, and the paths of those that list only others.
func (d *redfishDriver) compareMACs(ctx context.Context, shown []resource) (same []resource, other []string, err error) {
	if len(d.target.MACs) == 0 {
		return nil, nil, nil
	}
	for _, system := range shown {
		macs, err := d.macsOf(ctx, system)
		if err != nil {
			return nil, nil, err
		}
		macs = fleet.BMCIdentity{MACs: macs}.Clean().MACs
		if slices.ContainsFunc(macs, func(mac string) bool { return slices.Contains(d.target.MACs, mac) }) {
			same = append(same, system)
		} else if len(macs) > 0 {
			other = append(other, system.Path)
		}
	}
	return same, other, nil
}

func keep(all []resource, wanted func(resource) bool) []resource {
	return slices.DeleteFunc(slices.Clone(all), func(r resource) bool { return !wanted(r) })
}

func (r resource) canBoot() bool { return r.Boot.bootOverride != (bootOverride{}) }

// isMachine is false for a board that is listed as a system, and may bear its host's serial number.
func (r resource) isMachine() bool {
	switchable := r.Actions.Reset.Target != "" && !gpuBoard.MatchString(path.Base(r.Path))
	return r.canBoot() || switchable
}

func (r resource) isDPU() bool { return r.SystemType == "DPU" }

// Of a system that fails, only the name is known.
var (
	gpuBoard = lazyregexp.New(`(?i)HGX|GPU|baseboard`)
	digits   = lazyregexp.New(`[0-9]+`)
)

// mayHideMachine reports whether a system that was not read could be a machine at all.
func (all systems) mayHideMachine() bool {
	return all.more || slices.ContainsFunc(all.failed, func(failed string) bool { return !gpuBoard.MatchString(path.Base(failed)) })
}

// mayHideTwinOf reports whether a system that was not read is named like this one, as the nodes of a blade are.
func (all systems) mayHideTwinOf(system resource) bool {
	name := path.Base(system.Path)
	return all.more || slices.ContainsFunc(all.failed, func(failed string) bool {
		other := path.Base(failed)
		numbered := digits.ReplaceAllString(other, "") == digits.ReplaceAllString(name, "")
		return numbered || (len(other) == len(name) && !gpuBoard.MatchString(other))
	})
}

func (d *redfishDriver) errNoChoice(all systems) error {
	count := fmt.Sprint(len(all.paths))
	if all.more {
		count = "more than " + count
	}
	example := all.paths[:1]
	if len(all.shown) > 0 {
		example = []string{all.shown[0].Path}
	}
	e := &Error{
		Kind: KindRefused,
		Text: fmt.Sprintf("the BMC manages %s systems, and this machine cannot be identified among them by UUID, serial number or MAC address: %s", count, d.namePaths(all.paths)),
		Hint: "An admin can add the system path to the BMC address, for example redfish://HOST" + d.namePaths(example),
	}
	if len(all.empty) > 0 {
		e.Text += "; the machine may belong in a slot reported as empty: " + d.namePaths(all.empty)
	}
	if failed := all.withoutEmptySlots().failed; len(failed) > 0 {
		cause := d.describe("return that system's details", all.reason)
		e.Text += fmt.Sprintf("; the machine may be %s, but %s", d.namePaths(failed[len(failed)-1:]), cause.Text)
		e.Glitch, e.RetryAfter = MayPass(cause), cause.RetryAfter
	}
	return e
}

func (d *redfishDriver) namePaths(links []string) string {
	var names []string
	for _, link := range links[:min(len(links), maxNamed)] {
		path, _ := pathOf(link)
		names = append(names, d.target.clean(strings.TrimSuffix(path, "/")))
	}
	if len(links) > maxNamed {
		names = append(names, "…")
	}
	return strings.Join(names, ", ")
}

// namedSystem checks that the system which the address names is there. No other takes its place.
func (d *redfishDriver) namedSystem(ctx context.Context) (string, error) {
	for _, path := range []string{d.target.System, d.target.System + "/"} {
		system, err := d.get(ctx, path)
		if err == nil {
			d.sharedSerial = d.sharesSerial(ctx, system)
		}
		if httpStatus(err) != http.StatusNotFound {
			return path, d.explain(ctx, "return the system details", err)
		}
	}
	e := &Error{Kind: KindRefused, Text: "the system path in the BMC address was not found", Hint: "Correct the path (it is case-sensitive) or omit it."}
	all, _ := d.listSystems(ctx) // the error holds without them
	if slices.Contains(all.paths, d.target.System) {
		e.Text = "the system path in the BMC address refers to an empty slot (HTTP 404)"
		e.Hint = "Check that the server is seated in its slot, or correct the path."
	}
	if len(all.paths) > 0 {
		e.Text += "; available systems: " + d.namePaths(all.paths)
	}
	return "", e
}

// sharesSerial reports whether the system's serial number would fit a wrong path just as well.
func (d *redfishDriver) sharesSerial(ctx context.Context, system resource) bool {
	serials := system.serials()
	if len(serials) == 0 {
		return false
	}
	all, err := d.listSystems(ctx)
	if err != nil || all.isOne() {
		return false
	}
	_ = all.read(ctx, d.getOnce) // those that fail show nothing
	twins := keep(all.shown, func(r resource) bool { return r.isMachine() && r.hasSerial(serials[0]) })
	return len(twins) > 1
}
