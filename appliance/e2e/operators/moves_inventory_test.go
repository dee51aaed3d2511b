package operators

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	sitefile "github.com/lpmos/lpmos/ui/site"
)

// These moves change which machines exist, and what their records say.

const (
	hostsImported      milestone = "a host list was imported"
	bmcAddressImported milestone = "an import changed the address of a BMC"
	addressesAssigned  milestone = "an address pattern was applied"
	labelsEdited       milestone = "a selection of machines was edited"
	machinePruned      milestone = "a machine was pruned"
	machineReplaced    milestone = "a machine was replaced by a spare"
	warningResolved    milestone = "a warning was resolved"
)

// unusedBMCAddress is in the BMC network, and nothing answers there.
const unusedBMCAddress = "192.0.2.200"

// importHosts imports a file, and mostly confirms its risks. The list may have one wrong BMC address, or two swapped ones.
func (m *mix) importHosts() {
	addresses := map[*host]string{}
	for _, h := range m.hosts {
		addresses[h] = h.bmcAddress
	}
	first := m.someBrokenHost()
	if second := pick(m.world, m.hosts); m.chance(15) {
		addresses[first] = second.bmcAddress
		addresses[second] = first.bmcAddress
	} else if m.chance(35) {
		addresses[first] = unusedBMCAddress
	}
	list := "mac,bmc\n"
	for _, h := range m.hosts {
		list += h.mac + "," + addresses[h] + "\n"
	}
	args := []string{"machine", "import", "-"}
	if m.chance(70) {
		args = append(args, "--yes")
	}
	before := first.record().BMC
	if m.lpmos(anna, list, args...).err == nil {
		m.count(hostsImported)
	}
	if before != "" && first.record().BMC != before {
		m.count(bmcAddressImported)
	}
}

func (m *mix) assignAddresses() {
	pattern := fmt.Sprintf("10.8.%d.{11..50}/24", m.random.IntN(2))
	if m.lpmosConfirming(m.human(), []string{"machine", "set", "--select=*", "--address=" + pattern, "--yes"}, nil).err == nil {
		m.count(addressesAssigned)
	}
}

func (m *mix) editLabels() {
	p := m.human()
	selection, _ := m.several(p)
	record := &types.MachineRecord{Labels: map[string]string{"rack": m.newID("r")}}
	for _, isChanged := range m.act(p, types.MachinesAction{Selection: selection, Action: "edit", Record: record}) {
		if isChanged {
			m.count(labelsEdited)
		}
	}
}

// prune applies a site file that omits one machine, mostly one that LPMOS has not installed.
func (m *mix) prune() {
	m.waitUntil(func(s *fleet.State) bool { // the reboot for a job would block it anyway
		return !slices.ContainsFunc(s.Machines(), func(machine *fleet.Machine) bool { return machine.Power.Request.IsForJob() })
	})
	omitted, ok := m.choose(anna, func(v types.Machine) bool { return isSpare(v) && hasOpenJob(v) })
	if !ok {
		omitted, ok = m.chooseMostly(anna, isSpare)
	}
	if !ok {
		return
	}
	var s sitefile.Site
	for _, v := range m.look(anna) {
		if v.ID != omitted.ID {
			s.Machines = append(s.Machines, sitefile.Machine{Name: v.Name, MACs: v.IDs.MACs, BMC: v.BMC, Address: v.Address,
				Preset: v.Preset, Disk: v.Disk, Protected: v.Protected, OutOfService: v.OutOfService})
		}
	}
	text, _ := json.Marshal(s) // it has only text and lists, and JSON is YAML
	h := m.hostOf[omitted.ID]
	wasListed := m.needingAPerson()[h]
	m.lpmos(anna, string(text), "apply", "-f", "-", "--prune", "--allow-risky")
	if h.record().ID == "" {
		m.count(machinePruned)
		h.forgotten(wasListed)
	}
}

func isSpare(v types.Machine) bool { return v.Installed == nil && v.Pool == nil }

// replaceServer gives the role of a machine to a spare. Mostly, the admin has made sure that the machine is dead.
func (m *mix) replaceServer() {
	old, hasDead := m.chooseMostly(anna, func(v types.Machine) bool {
		stage := m.hostOf[v.ID].stage
		return v.Installed != nil && v.Pool == nil && (stage == hung || stage == off)
	})
	if !hasDead {
		return
	}
	spare, hasSpare := m.chooseMostly(anna, func(v types.Machine) bool { return isSpare(v) && isIdle(v) })
	h := m.hostOf[old.ID]
	wasListed := m.needingAPerson()[h]
	if hasSpare && m.lpmosConfirming(anna, []string{"machine", "replace", old.ID, spare.ID}, nil).err == nil {
		m.count(machineReplaced)
		m.spareOf[old.ID] = m.hostOf[spare.ID]
		h.forgotten(wasListed)
	}
}

// resolveWarning accepts one thing that a machine needs attention for.
func (m *mix) resolveWarning() {
	v, ok := m.choose(anna, func(v types.Machine) bool { return len(warningsOf(v)) > 0 })
	if !ok {
		return
	}
	m.resolve(v, pick(m.world, warningsOf(v)))
}

func warningsOf(v types.Machine) (kinds []string) {
	for kind, applies := range map[string]bool{
		"hardware":      problemText(v, types.ProblemBad) != "",
		"user-data":     fleet.HasUserDataFailure(v.Installed),
		"missing-disks": len(v.MissingDisks) > 0,
		"power":         v.Power.FailedAction != "",
	} {
		if applies {
			kinds = append(kinds, kind)
		}
	}
	slices.Sort(kinds)
	return kinds
}

func (m *mix) resolve(v types.Machine, kind string) {
	if m.lpmos(anna, "", "machine", "resolve", v.ID, kind).err != nil {
		return
	}
	m.count(warningResolved)
	h := m.hostOf[v.ID]
	switch kind {
	case "hardware":
		h.redfish.wasAccepted = true
		h.redfish.alert = nil
	case "user-data":
		if h.firstBoot != nil && h.firstBoot.task == v.Installed.TaskID {
			h.firstBoot.accepted = true
		}
	case "power": // the admin takes the machine as it is
		h.owed = nil
		h.stopping = nil
	}
}
