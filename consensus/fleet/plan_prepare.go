package fleet

import (
	"cmp"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// From LevelPlans on, no node plans while it applies the log. The node that proposes a command tries its rule
// first, has its own planner answer what the rule asks, and sends the answers along (plan_carried.go). So nodes
// with different planners keep the same state. This file runs before the log, and can change without a level.

// CurrentPlanner is the planner of this build.
type CurrentPlanner struct{}

// Check is planner.Check.
func (CurrentPlanner) Check(in planning.Input) error { return planner.Check(in) }

// Make is planner.Make.
func (CurrentPlanner) Make(in planning.Input) (wire.Plan, error) { return planner.Make(in) }

// CheckEncryption refuses a new task for what is already known about encryption, so that no machine is powered on in
// vain. m may be nil.
func (s *State) CheckEncryption(m *Machine, spec Spec) error {
	return planner.CheckEncryption(s.planInput(m, spec, s.images[spec.ImageName()]))
}

// disksMayHoldOS is for boot decisions, which no rule makes.
func disksMayHoldOS(m *Machine) bool {
	view := m.ForPlanner()
	if m.RAID != nil && !m.RAID.Incomplete && m.RAID.IsUnconfigured() { // so its controllers hide nothing that could boot
		inv := *m.Inventory
		inv.Hidden = slices.DeleteFunc(slices.Clone(inv.Hidden), func(h wire.HiddenStorage) bool { return h.Kind == wire.HiddenRAID })
		view.Inventory = &inv
	}
	return planner.MayHoldOS(view)
}

// DefaultAddress6 is planner.DefaultAddress6. The plan may be nil.
func (m *Machine) DefaultAddress6(p *wire.Plan) string {
	agentIP, _ := netip.ParseAddr(m.AgentIP)
	if p == nil || !agentIP.Is6() {
		return ""
	}
	return planner.DefaultAddress6(p, m.ForPlanner(), m.AgentIP)
}

// isKnownBlank is for boot decisions too.
func isKnownBlank(m *Machine) bool { return planner.IsKnownBlank(m.ForPlanner()) }

// erasesKeptDisk is for the keeper, which runs before the log.
func erasesKeptDisk(in planning.Input, p *wire.Plan) bool { return planner.ErasesKeptDisk(in, p) }

// CouldFastBoot reports whether a plan would get a fast boot if its settings asked for one. It is for display only.
func (s *State) CouldFastBoot(m *Machine, p *wire.Plan, img *Image) bool {
	if img == nil || m.Inventory == nil || p.Image.Digest != img.Digest {
		return false
	}
	in := planning.Input{Machine: m.ForPlanner(), Image: img.ForPlanner()}
	in.Advice.HungOn, in.Advice.HungModel = s.hangOfModel(m)
	return planner.CouldFastBoot(p, in)
}

// planner returns what answers the rules, or a reader who asks what a rule would do.
func (s *State) planner() Planner {
	switch {
	case s.asked != nil:
		return s.asked
	case s.level < LevelPlans:
		return releasedPlanner{level: s.level, forReader: true}
	}
	return keeper{CurrentPlanner{}, s}
}

// Prepare returns the command with its hardware classified, and with the plans that its rule needs in this state,
// made by p. If their input changes before the command is applied, it is refused as Stale and nothing changes.
// Prepare then has to be called again, for a command with a new id.
func (s *State) Prepare(c Command, p Planner) Command {
	return s.PrepareWith(c, p, func(n int, draft func(i int)) {
		for i := range n {
			draft(i)
		}
	})
}

// PrepareWith is Prepare for a caller that has several processors. each calls draft with every number below n, in
// any order, and returns when all are done.
func (s *State) PrepareWith(c Command, p Planner, each func(n int, draft func(i int))) Command {
	return s.withPlans(s.classify(c, quirks.Current()), p, each)
}

func (s *State) withPlans(c Command, p Planner, each func(n int, draft func(i int))) Command {
	c.Plans = nil
	if report, isReport := c.Body.(ReportMachine); isReport && s.level < LevelPlans {
		c.Body = s.withoutRefusedCommands(report)
	}
	if _, asks := c.Body.(asksForPlans); !asks || s.level < LevelPlans {
		return c
	}
	r := &recorder{planner: keeper{p, s}, each: each}
	trial, logged := *s, asLogged(c)
	trial.asked = r
	logged.Body.(asksForPlans).askForPlans(&trial, logged)
	if len(r.answers) > 0 {
		c.Plans = &Plans{Answers: distinct(r.answers)}
	}
	return c
}

// asLogged returns the command as nodes will read it. JSON changes some texts, and with them the digest of an input.
func asLogged(c Command) Command {
	batch, isBatch := c.Body.(CreateBatch)
	if !isBatch || slices.ContainsFunc(batch.Plans, func(p BatchPlan) bool { return strings.ToValidUTF8(p.Hostname, "") != p.Hostname }) {
		return throughJSON(c)
	}
	// Of a batch's many rows only the host names reach the planner, and JSON leaves valid UTF-8 alone.
	rows := batch.Plans
	batch.Plans = nil
	c.Body = batch
	c = throughJSON(c)
	batch = c.Body.(CreateBatch)
	batch.Plans = rows
	c.Body = batch
	return c
}

func throughJSON(c Command) Command {
	raw, err := c.Encode()
	if err != nil {
		return c // it cannot be proposed either
	}
	logged, err := DecodeCommand(raw)
	if err != nil {
		return c
	}
	return logged
}

// recorder notes what a planner answers.
type recorder struct {
	planner Planner
	each    func(n int, draft func(i int))
	answers []Answer
}

// askEach has each of n machines ask through a recorder of its own, so that none waits for another. It is for
// Prepare alone: a command that uses it checks its answers in its own rule, as CreateBatch does.
func (s *State) askEach(n int, ask func(s *State, i int)) {
	all := s.asked.(*recorder)
	parts := make([]recorder, n)
	all.each(n, func(i int) {
		trial := *s
		parts[i].planner, trial.asked = all.planner, &parts[i]
		ask(&trial, i)
	})
	for _, part := range parts {
		all.answers = append(all.answers, part.answers...)
	}
}

func (r *recorder) Check(in planning.Input) error {
	err := r.planner.Check(in)
	if err != nil {
		r.add(Answer{Input: in.Digest(), OfCheck: true, Refusal: refusalIn(err)})
	}
	return err
}

func (r *recorder) Make(in planning.Input) (wire.Plan, error) {
	p, err := r.planner.Make(in)
	if err != nil {
		r.add(Answer{Input: in.Digest(), Refusal: refusalIn(err)})
		return p, err
	}
	r.add(Answer{Input: in.Digest(), Choice: choiceIn(&p, in)})
	return p, nil
}

func (r *recorder) add(a Answer) { r.answers = append(r.answers, a) }

// distinct keeps the first answer to each question.
func distinct(answers []Answer) []Answer {
	answered := make(map[Answer]bool, len(answers))
	return slices.DeleteFunc(answers, func(a Answer) bool {
		question := Answer{Input: a.Input, OfCheck: a.OfCheck}
		isRepeat := answered[question]
		answered[question] = true
		return isRepeat
	})
}

func refusalIn(err error) *Refusal {
	refused, ok := errors.AsType[*Error](err)
	if !ok || refused.Finding == nil {
		return &Refusal{Code: Conflict, Finding: *finding.New("bad_settings", "error", err)}
	}
	return &Refusal{Code: refused.Code, Field: refused.Field, Finding: *refused.Finding}
}

// choiceIn is the inverse of Choice.plan.
func choiceIn(p *wire.Plan, in planning.Input) *Choice {
	disks := in.Machine.Inventory.Disks
	placeOf := func(planned wire.PlanDisk) int {
		return slices.IndexFunc(disks, func(d wire.Disk) bool { return d.Name == planned.Name && d.ID() == planned.DiskID })
	}
	c := &Choice{SeedsLeft: p.SeedsLeft, Erasure: p.Erasure, Storage: p.Storage, Layout: p.Layout, FirstBoot: p.FirstBoot,
		FastBoot: p.FastBoot, RestartIfSilent: p.RestartIfSilent, Findings: p.Findings, Notes: p.Notes, Warnings: p.Warnings}
	c.Encryption = p.Encryption
	for _, d := range p.Disks() {
		c.Erase = append(c.Erase, ChosenDisk{Place: placeOf(d), Command: d.Command, Fallback: d.Fallback})
	}
	for _, d := range p.Relabel {
		c.Relabel = append(c.Relabel, ChosenDisk{Place: placeOf(d.PlanDisk), Seeds: d.Seeds})
	}
	for _, d := range p.Untouched {
		c.Untouched = append(c.Untouched, placeOf(d))
	}
	c.FirstBoot.SSHKeys, c.FirstBoot.UserData = nil, ""
	if c.FirstBoot.NetworkConfig == in.Settings.NetworkConfig {
		c.FirstBoot.NetworkConfig = ""
	}
	return c
}

// warnOfDisk warns if the disk in a machine's record stands for none of those that it has reported.
func (r *EditResult) warnOfDisk(m *Machine) {
	if !planner.HasDisk(m.Inventory.Disks, m.Disk) {
		r.warn("no disk on this machine matches %q, so installs will fail; it has %s", m.Disk, planner.ListDisksFor(m.Disk, m.Inventory.Disks))
	}
}

// WithServedValues completes the static addresses of the settings from the networks that the nodes serve: prefix
// lengths, and what planner.WithDHCPOptions takes. It is for the planner only: tasks store the settings as they
// were given. m may be nil.
func (s *State) WithServedValues(set Settings, m *planning.Machine) Settings {
	if m == nil {
		return set
	}
	set.Network = planner.WithPrefixes(set.Network, m, s.servedPrefixLength)
	if set.Network != nil && set.Network.Static {
		set.Network = planner.WithDHCPOptions(set.Network, m, s.ServedOptions(m))
	}
	return set
}

// ServedOptions returns the DHCP options that the machine would get with its address, or nil if no node serves that
// address. If several nodes do, the first one with options counts.
func (s *State) ServedOptions(m *planning.Machine) map[string]string {
	host, _, _ := strings.Cut(m.Address, "/")
	addr, _ := netip.ParseAddr(host) // no subnet contains an invalid one
	var network string
	options := map[string]string{}
	for _, node := range s.Nodes() {
		for _, text := range node.Networks {
			subnet, _ := netip.ParsePrefix(text)
			if len(options) == 0 && subnet.Contains(addr) {
				network = text
				maps.Copy(options, node.DHCPOptions[text])
			}
		}
	}
	if network == "" {
		return nil
	}
	if stored := s.networkSettings[network]; stored != nil { // the nodes announce a change a moment later
		maps.Copy(options, stored.Values)
	}
	if record := s.machines[m.ID]; record != nil {
		maps.Copy(options, record.Reserved[m.AddressCard].DHCP)
		maps.Copy(options, record.DHCPFor(m.AddressCard))
	}
	return options
}

// servedPrefixLength is 0 if no node serves the address, or if nodes serve it in networks of different sizes.
func (s *State) servedPrefixLength(addr netip.Addr) (length int) {
	for _, node := range s.nodes {
		for _, network := range node.Networks {
			subnet, _ := netip.ParsePrefix(network) // an invalid one contains nothing
			if !subnet.Contains(addr) {
				continue
			}
			if length != 0 && length != subnet.Bits() {
				return 0
			}
			length = subnet.Bits()
		}
	}
	return length
}

// machineOf returns a copy of the input's machine with its latest report, which may not be in the state yet.
func (k keeper) machineOf(in planning.Input) *Machine {
	reported := in.Machine
	m := *cmp.Or(k.before.machines[reported.ID], &Machine{Name: reported.Name})
	m.Inventory, m.IDs.UUID, m.IDs.Serial = reported.Inventory, reported.UUID, reported.Serial
	if reported.AgentIPv6 != "" {
		m.AgentMAC, m.AgentIP = reported.AgentMAC, reported.AgentIPv6
	}
	m.DualStack = !reported.IPv6Only
	return &m
}
