package view

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/checkup"
)

// This file decides what every client shows about a machine. The dashboard and the CLI only display the results.

// addFacts completes a view whose other fields are set. t is the machine's open or last task, or nil.
func (l Presenter) addFacts(v *types.Machine, m *fleet.Machine, t *fleet.Task) {
	isInstalled := t != nil && t.Status == wire.StatusCompleted && !t.Spec.OnlyErases()
	v.State = stateOf(v, isInstalled && t.CameUp == nil && m.EveryBoot == nil)
	if v.State == "written" && t.Spec.Profile != "" {
		v.State = "handed over" // its installer does not report, so the result is unknown
	}
	v.Problems = problemsOf(v, l.outageOf(m, t))
	v.Detail = detailOf(v)
	v.BootMAC = bootMAC(m, v)
	v.Booted = Booted(m, t, v.Phase)
}

// addTaskFacts lets a task stand in for a machine that has never reported.
func addTaskFacts(v *types.Task) {
	if v.MachineID != "" {
		return
	}
	m := types.Machine{Phase: v.Phase, PhaseText: v.PhaseText, Stall: v.Stall}
	m.Problems = problemsOf(&m, outage{})
	if len(m.Problems) > 0 {
		v.Problems = m.Problems
		v.Detail = detailOf(&m)
	}
}

// PhaseWord is what people call a phase. "Expected" would sound like the expectations of hardware.
func PhaseWord(phase types.Phase) string {
	if phase == types.PhaseExpected {
		return "declared"
	}
	return string(phase)
}

func stateOf(v *types.Machine, awaitsFirstBoot bool) string {
	switch {
	case v.IDConflict != "":
		return "question"
	case v.Phase != types.PhaseInstalled:
		return PhaseWord(v.Phase)
	case !v.UnseenSince.IsZero():
		return "not seen"
	case v.Storage.Degraded():
		return "degraded"
	case awaitsFirstBoot:
		return "written"
	}
	return PhaseWord(v.Phase)
}

// detailOf is the phase's description followed by every problem that it does not mention.
func detailOf(v *types.Machine) string {
	detail := ""
	add := func(text string) {
		switch {
		case detail == "":
			detail = text
		case !strings.Contains(detail, text):
			detail += "; " + text
		}
	}
	if v.Stall == nil {
		add(v.PhaseText)
	} else {
		add("stalled: " + v.Stall.Text)
		if v.PhaseText != readyText { // a stalled machine is not ready, but the rest of the text still applies
			add(strings.Replace(v.PhaseText, readyText, "idle", 1))
		}
	}
	if v.OutOfService != "" {
		add("out of service: " + v.OutOfService)
	}
	if v.Storage.Notable() {
		add(v.Storage.Text)
	}
	for _, p := range v.Problems {
		add(p.Text)
	}
	return detail
}

// bootMAC returns the NIC that has the machine's current address, or else the NIC that would get its static IP.
func bootMAC(m *fleet.Machine, v *types.Machine) string {
	hasAddress := func(mac string) bool {
		return v.CurrentAddress != "" && (v.Assigned[mac] == v.CurrentAddress || v.Addresses[mac] == v.CurrentAddress)
	}
	if hasAddress(m.AgentMAC) { // first, because the ports of a bond share an address
		return m.AgentMAC
	}
	if i := slices.IndexFunc(m.IDs.MACs, hasAddress); i >= 0 {
		return m.IDs.MACs[i]
	}
	return m.AddressCard()
}

// externalKind returns "" for a disk that is part of the machine.
func externalKind(d *wire.Disk) types.ExternalDisk {
	switch {
	case checkup.IsFixed(d):
		return ""
	case planning.Networked(*d):
		return types.DiskNetwork
	case planning.Remote(*d):
		return types.DiskVirtualMedia
	}
	return types.DiskRemovable
}

// BootISOWarnings says why a boot ISO may not work on a machine.
func BootISOWarnings(inv *wire.Inventory) []string {
	if inv != nil && inv.Firmware.Mode == "bios" {
		return []string{"the machine last booted in BIOS mode, but the boot ISO requires UEFI"}
	}
	return nil
}

// BatchItemState is the state of a batch's machine for people. While its task is open, that is the machine's phase.
func BatchItemState(v *types.BatchItem, st *fleet.State) string {
	m, t := st.Machine(v.MachineID), st.Task(v.TaskID)
	if m == nil || t == nil || !t.Open() || v.State == "failed" {
		return strings.ReplaceAll(v.State, "_", " ")
	}
	phase, _ := MachinePhase(m, t, t.Progress, types.InstallVerdict{})
	return PhaseWord(phase)
}
