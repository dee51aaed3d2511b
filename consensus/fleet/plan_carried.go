package fleet

import (
	"cmp"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// Planner makes plans. Its errors are refusals. It may be asked for several machines of a batch at once.
type Planner interface {
	// Check refuses what cannot be installed whatever the machine's disks are.
	Check(planning.Input) error
	Make(planning.Input) (wire.Plan, error)
}

// Plans are the answers of the proposing node's planner to what a command's rule asks.
type Plans struct {
	Answers []Answer
	// Last says that the command is not tried again. A batch then goes on without the machines that have changed.
	Last bool
}

// Answer is a choice or a refusal. Of Planner.Check, only refusals are carried.
type Answer struct {
	Input   string   `json:"input"` // its digest
	OfCheck bool     `json:"of_check,omitempty"`
	Choice  *Choice  `json:"choice,omitempty"`
	Refusal *Refusal `json:"refusal,omitempty"`
}

// Refusal is a planner's reason to make no plan.
type Refusal struct {
	Code    Code         `json:"code"`
	Field   string       `json:"field,omitempty"`
	Finding wire.Finding `json:"finding"`
}

// Choice holds the planner's decisions. The rules fill in the rest of the plan from the state: the machine, the image,
// the keys, the user data, and each disk's identity and contents. A batch therefore does not repeat this data, and the
// guards check the agent's report rather than the planner's reading of it.
type Choice struct {
	Erase     []ChosenDisk `json:"erase"`
	Relabel   []ChosenDisk `json:"relabel,omitempty"`
	Untouched []int        `json:"untouched,omitempty"` // places

	// These are as in wire.Plan. FirstBoot has a network configuration only if it is not that of the settings.
	SeedsLeft       []string        `json:"seeds_left,omitempty"`
	Erasure         *wire.Erasure   `json:"erasure,omitempty"`
	Storage         *wire.Storage   `json:"storage,omitempty"`
	Layout          wire.Layout     `json:"layout"`
	FirstBoot       wire.FirstBoot  `json:"first_boot"`
	FastBoot        *wire.BootEntry `json:"fast_boot,omitempty"`
	RestartIfSilent bool            `json:"restart_if_silent,omitempty"`
	Findings        []wire.Finding  `json:"findings,omitempty"`
	// Encryption is nil below LevelVerified.
	Encryption *wire.Encryption `json:"encryption,omitempty"`
	// Only a plan that was approved below LevelPlans has sentences.
	Notes    []string `json:"notes,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
}

// ChosenDisk is a disk by its place in the inventory.
type ChosenDisk struct {
	Place    int               `json:"place"`
	Command  wire.EraseCommand `json:"command,omitempty"` // if it is emptied
	Fallback wire.EraseCommand `json:"fallback,omitempty"`
	Seeds    []int             `json:"seeds,omitempty"` // if it is relabelled
}

// The findings of the rules themselves.
const (
	planMissing = "plan_missing"
	planUnsound = "plan_unsound"
)

// plannerFor returns what answers the command's rule.
func (s *State) plannerFor(c Command) Planner {
	if s.level < LevelPlans {
		return releasedPlanner{level: s.level}
	}
	return newCarried(c.Plans, &s.shared)
}

// goesOnRegardless keeps a rack that is booting from holding up a batch for good.
func goesOnRegardless(c Command) bool {
	switch c.Body.(type) {
	case CreateBatch, DecideBatch:
		return c.Plans != nil && c.Plans.Last
	}
	return false
}

// checkAnswered refuses a command whose rule has asked for a plan that it does not carry.
func (s *State) checkAnswered(c Command) error {
	plans, isCarried := s.asked.(*carried)
	if !isCarried || plans.missing == "" || goesOnRegardless(c) {
		return nil
	}
	return refuse(Stale, "machine %s changed while its plan was being created; try again", plans.missing)
}

// carried answers from a command's Plans.
type carried struct {
	plans, checks map[string]Answer // by input
	missing       string            // the name of a machine for which there was no answer
	shared        *shared
}

func newCarried(plans *Plans, shared *shared) *carried {
	c := &carried{shared: shared}
	if plans == nil {
		return c
	}
	c.plans, c.checks = make(map[string]Answer, len(plans.Answers)), map[string]Answer{}
	for _, a := range plans.Answers {
		if a.OfCheck {
			c.checks[a.Input] = a
		} else {
			c.plans[a.Input] = a
		}
	}
	return c
}

// Check passes what was not refused. If the image has changed since, the plan will say what is wrong.
func (c *carried) Check(in planning.Input) error {
	if len(c.checks) == 0 {
		return nil
	}
	if refused := c.checks[in.Digest()].Refusal; refused != nil {
		return refused.asError()
	}
	return nil
}

func (c *carried) Make(in planning.Input) (wire.Plan, error) {
	a := c.plans[in.Digest()]
	switch {
	case a.Refusal != nil:
		return wire.Plan{}, a.Refusal.asError()
	case a.Choice == nil:
		c.missing = in.Machine.Name
		return wire.Plan{}, errPlan(planMissing, in.Machine)
	case !a.Choice.isSound(in):
		return wire.Plan{}, errPlan(planUnsound, in.Machine)
	}
	p := a.Choice.plan(in)
	c.shared.findings(p.Findings)
	return p, nil
}

func (r *Refusal) asError() error {
	return &Error{Code: cmp.Or(r.Code, Conflict), Field: r.Field, Message: finding.Text(r.Finding), Finding: &r.Finding}
}

func errPlan(kind string, m *planning.Machine) error {
	r := Refusal{Finding: wire.Finding{Kind: kind, Severity: wire.SeverityRefusal, Args: map[string]string{"machine": m.Name}}}
	return r.asError()
}

// isSound reports whether the choice is of the kind that was asked for, and gives disks of this machine one part each.
func (c *Choice) isSound(in planning.Input) bool {
	if in.Machine.Inventory == nil || len(c.Erase) == 0 {
		return false
	}
	disks := in.Machine.Inventory.Disks
	isDisk := func(place int) bool { return place >= 0 && place < len(disks) }
	written := map[wire.DiskID]bool{}
	for _, d := range slices.Concat(c.Erase, c.Relabel) {
		if !isDisk(d.Place) || written[disks[d.Place].ID()] {
			return false
		}
		written[disks[d.Place].ID()] = true
	}
	if slices.ContainsFunc(c.Untouched, func(place int) bool { return !isDisk(place) || written[disks[place].ID()] }) {
		return false
	}
	return c.emptiesAsAsked(in.Settings) && c.hasWholeStorage() && c.clearsOnlyOSDisks(in)
}

func (c *Choice) clearsOnlyOSDisks(in planning.Input) bool {
	p := c.plan(in)
	osDisks := diskIDsOf(planning.SystemDisksOf(&p))
	return !slices.ContainsFunc(p.Cleared(), func(id wire.DiskID) bool { return !slices.Contains(osDisks, id) })
}

func (c *Choice) emptiesAsAsked(set Settings) bool {
	emptied := 0
	for _, d := range c.Erase {
		if d.Command != "" {
			emptied++
		}
		mayFallBack := d.Command.IsDisksOwn() && cmp.Or(set.Erase, set.EraseOthers) == wire.EraseClear
		if d.Fallback != "" && (d.Fallback != wire.CommandOverwrite || !mayFallBack) {
			return false
		}
		if set.EraseCommand != "" && d.Command != set.EraseCommand {
			return false
		}
	}
	switch {
	case c.Erasure == nil:
		return emptied == 0 && !set.OnlyErases()
	case set.OnlyErases():
		return emptied == len(c.Erase) && c.Erasure.Method == set.Erase
	}
	return emptied > 0 && c.Erase[0].Command == "" && c.Erasure.Method == set.EraseOthers && set.EraseOthers != ""
}

func (c *Choice) hasWholeStorage() bool {
	if c.Storage == nil {
		return true
	}
	isEmpty := func(set wire.DataSet) bool { return len(set.Parts) == 0 || len(set.Volumes) == 0 }
	return (c.Storage.Mirror == nil || len(c.Erase) >= 2) && !slices.ContainsFunc(c.Storage.Data, isEmpty)
}

// plan makes the whole plan of a sound choice.
func (c *Choice) plan(in planning.Input) wire.Plan {
	m, disks := in.Machine, in.Machine.Inventory.Disks
	p := wire.Plan{MachineID: m.ID, SystemUUID: m.UUID, SystemSerial: m.Serial, MACs: m.MACs, InventoryHash: m.InventoryHash,
		Untouched: []wire.PlanDisk{}, SeedsLeft: c.SeedsLeft, Erasure: c.Erasure, Storage: c.Storage, Layout: c.Layout, FirstBoot: c.FirstBoot,
		FastBoot: c.FastBoot, RestartIfSilent: c.RestartIfSilent, Findings: slices.Clone(c.Findings), Notes: c.Notes, Warnings: c.Warnings}
	p.Encryption = c.Encryption
	if c.Encryption != nil && in.Advice.CannotClear { // a node of that level does not read the field
		p.Encryption = &wire.Encryption{Partitions: c.Encryption.Partitions}
	}
	for i, chosen := range c.Erase {
		d := planning.PlanDisk(disks[chosen.Place])
		d.Emptied, d.Command, d.Fallback = chosen.Command != "", chosen.Command, chosen.Fallback
		if i == 0 {
			p.Erase = d
		} else {
			p.AlsoErase = append(p.AlsoErase, d)
		}
	}
	for _, chosen := range c.Relabel {
		p.Relabel = append(p.Relabel, wire.SeedDisk{PlanDisk: planning.PlanDisk(disks[chosen.Place]), Seeds: chosen.Seeds})
	}
	for _, place := range c.Untouched {
		p.Untouched = append(p.Untouched, planning.PlanDisk(disks[place]))
	}
	if img := in.Image; img != nil && !in.Settings.OnlyErases() {
		p.Image = wire.PlanImage{Name: img.Name, Digest: img.Digest, SizeBytes: img.SizeBytes}
	}
	p.FirstBoot.SSHKeys, p.FirstBoot.UserData = in.Settings.SSHKeys, in.Settings.UserData
	p.FirstBoot.NetworkConfig = cmp.Or(c.FirstBoot.NetworkConfig, in.Settings.NetworkConfig)
	return p
}
