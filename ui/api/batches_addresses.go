package api

import (
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/ui/api/view"
)

// checkAddresses leaves out the machines that would get the same address. Records cannot share one, but
// labels can. A machine outside the batch is only a warning: racks may repeat a network that is not routed.
func (d *batchDraft) checkAddresses(st *fleet.State) {
	rows := slices.DeleteFunc(slices.Clone(d.rows), func(row *draftRow) bool {
		return row.err != nil || row.machine == nil || row.task.Approval != nil
	})
	inBatch, elsewhere := map[string][]*fleet.Machine{}, map[string][]*fleet.Machine{}
	own := map[*draftRow][]string{}
	drafted := map[string]bool{}
	for _, row := range rows {
		drafted[row.machine.ID] = true
		own[row] = ownAddresses(row.task.Spec, row.machine)
		for _, address := range own[row] {
			inBatch[address] = append(inBatch[address], row.machine)
		}
	}
	if len(inBatch) == 0 {
		return
	}
	batchID := rows[0].task.BatchID // empty for a new batch
	for _, m := range st.Machines() {
		holders := elsewhere
		spec, _ := st.InstalledWith(m)
		if t := st.OpenTask(m); t != nil {
			spec = t.Spec
			if batchID != "" && t.BatchID == batchID {
				holders = inBatch
			}
		}
		if m.Address != "" {
			elsewhere[m.IP()] = append(elsewhere[m.IP()], m)
		}
		if drafted[m.ID] {
			continue
		}
		for _, address := range ownAddresses(spec, m) {
			holders[address] = append(holders[address], m)
		}
	}
	for _, row := range rows {
		for _, address := range own[row] {
			rival, holder := otherThan(row.machine, inBatch[address]), otherThan(row.machine, elsewhere[address])
			switch {
			case rival != nil:
				err := fmt.Errorf("machines %s and %s would both get IP address %s; change the address label on one of them", row.machine.Name, rival.Name, address)
				d.leaveOutOrWarn(row, duplicateAddressTitle, err)
			case holder != nil:
				text := fmt.Sprintf("machine %s also has IP address %s; this only works if the machines are on separate networks", holder.Name, address)
				row.warnings = append(row.warnings, view.Warnings(duplicateAddressTitle, text)...)
			}
		}
	}
}

// ownAddresses lists the static addresses that the spec takes from the machine's record and labels.
func ownAddresses(spec fleet.Spec, m *fleet.Machine) []string {
	if spec.NetworkConfig != "" {
		return planner.ReadNetworkTemplate(spec.NetworkConfig).AddressesFor(m.ForPlanner(), spec.Hostname)
	}
	return planner.StaticAddresses(spec.Network, m.ForPlanner())
}

// otherThan returns the first of the machines that is not m, or nil.
func otherThan(m *fleet.Machine, machines []*fleet.Machine) *fleet.Machine {
	for _, other := range machines {
		if other.ID != m.ID {
			return other
		}
	}
	return nil
}
