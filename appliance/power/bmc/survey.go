package bmc

import (
	"context"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// System is a machine behind a BMC.
type System struct {
	Path string // "" if the BMC has no other
	Status
	MACs []string
}

// Survey is what a BMC manages.
type Survey struct {
	Systems    []System // those that can boot
	Incomplete bool     // there may be others, which it fails to describe
}

// TakeSurvey logs in once, with the target's protocol and no other, and changes nothing.
func TakeSurvey(ctx context.Context, t Target) (Survey, error) {
	if err := t.check(); err != nil {
		return Survey{}, err
	}
	if t.Protocol == Redfish {
		return surveyRedfish(ctx, t)
	}
	d, err := Open(ctx, t)
	if err != nil {
		return Survey{}, err
	}
	defer func() { _ = d.Close() }()
	system, err := ReadSystem(ctx, d)
	return Survey{Systems: []System{system}}, err
}

// ReadSystem reads all that a BMC says about the machine of a session.
func ReadSystem(ctx context.Context, d Driver) (system System, err error) {
	system.Status, err = d.Status(ctx)
	if err == nil {
		system.MACs, err = d.MACs(ctx)
	}
	return system, err
}

func surveyRedfish(ctx context.Context, t Target) (survey Survey, err error) {
	d := &redfishDriver{redfishSession: redfishSession{target: t, patience: usualPatience()}}
	err = d.connect(ctx)
	defer func() { _ = d.Close() }()
	var all systems
	if err == nil {
		all, err = d.listSystems(ctx)
	}
	if err == nil && !all.isOne() {
		err = all.read(ctx, d.get)
	}
	if err != nil {
		return survey, d.explain(ctx, "list its systems", err)
	}
	if all.isOne() {
		d.system = all.paths[0]
		system, err := ReadSystem(ctx, d)
		return Survey{Systems: []System{system}}, err
	}

	if all.haveOwnSerials() {
		all = all.withoutEmptySlots()
	}
	survey.Incomplete = all.mayHideMachine()
	failure := d.explain(ctx, "return the system details", all.reason)
	machines := keep(all.shown, resource.isMachine)
	for _, described := range machines {
		d.system = described.Path
		system, err := ReadSystem(ctx, d)
		if err != nil {
			survey.Incomplete, failure = true, err
			continue
		}
		path, _ := pathOf(described.Path) // it has just been read
		system.Path = strings.TrimSuffix(path, "/")
		if len(system.Serials) > 0 {
			system.SharedSerial = len(keep(machines, func(r resource) bool { return r.hasSerial(system.Serials[0]) })) > 1
		}
		survey.Systems = append(survey.Systems, system)
	}
	if len(survey.Systems) > 0 {
		return survey, nil
	}
	if failure != nil {
		return survey, failure
	}
	return survey, &Error{Kind: KindRefused, Text: "the BMC lists no bootable systems", Hint: "Check that the address belongs to a server BMC."}
}

// Identity is what the fleet weighs.
func (s System) Identity() fleet.BMCIdentity {
	return fleet.BMCIdentity{UUID: s.UUID, Serials: s.Serials, MACs: s.MACs, Model: s.Model, SharedSerial: s.SharedSerial}.Clean()
}
