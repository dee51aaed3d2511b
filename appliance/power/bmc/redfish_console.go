package bmc

import (
	"cmp"
	"context"
	"path"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// ipmiPort asks a Redfish BMC where the IPMI service with the machine's console is, and returns the
// machine's system too. The port is 0 if the BMC does not say.
func ipmiPort(ctx context.Context, t Target, p patience, check func(Driver) error) (int, resource, error) {
	d, err := openRedfish(ctx, t, p)
	if err != nil {
		return 0, resource{}, err
	}
	defer func() { _ = d.Close() }()
	if err := check(d); err != nil {
		return 0, resource{}, err
	}

	system, err := d.get(ctx, d.system)
	if err != nil {
		return 0, resource{}, d.explain(ctx, "return the system details", err)
	}
	t.Port, err = d.ipmiPortOf(ctx, system)
	if err != nil {
		return 0, resource{}, err
	}
	others, err := d.othersThan(ctx, system)
	if err != nil {
		return 0, resource{}, d.explain(ctx, "list its systems", err)
	}
	if isOnlyHost(system, others) {
		return t.Port, system, nil
	}
	_ = d.Close() // the BMC may allow only one session
	return t.Port, system, checkIPMIReaches(ctx, t, p, system, others)
}

func (d *redfishDriver) ipmiPortOf(ctx context.Context, system resource) (int, error) {
	if len(system.Links.ManagedBy) == 0 {
		return 0, nil
	}
	// Each of these is optional, and is empty after a failure.
	manager, _ := d.get(ctx, system.Links.ManagedBy[0].Path)
	protocols, _ := d.get(ctx, manager.NetworkProtocol.Path)
	if enabled := protocols.IPMI.ProtocolEnabled; enabled != nil && !*enabled {
		return 0, &Error{Kind: KindRefused, Text: "the console requires IPMI over LAN, which is disabled on the BMC",
			Hint: "An admin can enable it: lpmos machine bmc " + cmp.Or(d.target.MachineName, "MACHINE") + " --enable-ipmi", Lasting: true}
	}
	return int(protocols.IPMI.Port), nil
}

func (d *redfishDriver) othersThan(ctx context.Context, system resource) (systems, error) {
	all, err := d.listSystems(ctx)
	if err != nil {
		return all, err
	}
	all.failed = slices.DeleteFunc(slices.Clone(all.paths), func(other string) bool { return path.Base(other) == path.Base(system.Path) })
	err = all.read(ctx, d.getOnce)
	return all, err
}

// isOnlyHost reports whether the other systems are only parts of this one, so that IPMI can mean no other.
func isOnlyHost(system resource, others systems) bool {
	if others.mayHideMachine() {
		return false
	}
	if len(others.shown) == 0 && len(others.failed) == 0 {
		return true
	}
	hosts := keep(others.shown, func(r resource) bool { return r.isMachine() && !r.isDPU() })
	return len(hosts) == 0 && system.canBoot() && !system.isDPU()
}

// checkIPMIReaches asks IPMI which system it speaks for. It has no way to name one.
func checkIPMIReaches(ctx context.Context, t Target, p patience, system resource, others systems) error {
	unclear := &Error{Kind: KindRefused, Text: "the BMC manages multiple systems, and its IPMI console may belong to another machine",
		Hint: "Open this machine's console through the BMC web interface or SSH.", Lasting: true}
	shared := slices.ContainsFunc(others.shown, func(r resource) bool { return fleet.SameUUID(r.UUID, system.UUID) })
	if uuidBytes(system.UUID) == nil || shared {
		return unclear
	}
	d, err := openIPMI(ctx, t, p)
	if err != nil {
		return err
	}
	defer func() { _ = d.Close() }()
	status, err := d.Status(ctx)
	if err != nil {
		return err
	}
	if !fleet.SameUUID(status.UUID, system.UUID) {
		return unclear
	}
	return nil
}

// checkSameMachine refuses an IPMI session at another BMC than the one that has described the system. The
// address may have passed on since, and behind port forwarding the port that a BMC names is not its own.
// One id in common is enough, because some BMCs give another UUID over each protocol.
func checkSameMachine(system resource, session ipmiIdentity) error {
	a := fleet.BMCIdentity{UUID: system.UUID, Serials: system.serials()}.Clean()
	b := fleet.BMCIdentity{UUID: session.uuid, Serials: session.serials}.Clean()
	uuids := a.UUID != "" && b.UUID != ""
	serials := len(a.Serials) > 0 && len(b.Serials) > 0
	sameSerial := slices.ContainsFunc(b.Serials, system.hasSerial)
	if (!uuids && !serials) || fleet.SameUUID(a.UUID, b.UUID) || sameSerial {
		return nil
	}
	return &Error{Kind: KindRefused, Text: "the BMC's IPMI port reports a different machine (" + b.String() + ")",
		Hint: "Check which machine the IPMI port controls. If it is this machine, prefix the BMC address with ipmi:// and accept its identity with --trust.", Lasting: true}
}
