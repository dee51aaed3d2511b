package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

type replaceIn struct {
	ID   string `path:"id" maxLength:"256" doc:"ID, name, MAC or serial of the dead machine"`
	Body types.ReplaceRequest
}

func (s *Server) replaceMachine(ctx context.Context, in *replaceIn) (*struct{ Body types.Replacement }, error) {
	if !in.Body.DryRun && in.Body.PlanHash == "" {
		return nil, fieldProblem("plan_hash", "plan_hash is required; get it from a request with dry_run")
	}
	old, oldErr := s.machine(in.ID)
	spare, spareErr := s.machine(in.Body.Spare)
	err := cmp.Or(oldErr, spareErr)
	if err != nil {
		return nil, err
	}
	command := fleet.ReplaceMachine{MachineID: old.ID, SpareID: spare.ID, Hash: in.Body.PlanHash}
	if old.Inventory != nil {
		command.NICPositions = cardPlaces(old.Inventory)
	}
	var plan *fleet.Replacement
	var v types.Replacement
	s.cfg.Cluster.View(func(st *fleet.State) {
		err = st.CheckLevel(fleet.LevelHistory, "replace a machine")
		if err == nil {
			plan, err = st.PlanReplacement(command)
		}
		if err == nil {
			v = replacementView(st, plan)
		}
	})
	if err != nil {
		return nil, err
	}
	isProbed, err := s.checkSilent(ctx, plan.Old)
	if err != nil {
		return nil, err
	}
	if !isProbed {
		v.Warnings = append(v.Warnings, "no node probes "+old.Name+", so it may still be running; make sure that it is powered off")
	}
	if !in.Body.DryRun {
		_, err = s.cfg.Cluster.Propose(ctx, command)
	}
	return &struct{ Body types.Replacement }{v}, err
}

// checkSilent refuses a machine that is alive, and reports whether a node has just probed it.
func (s *Server) checkSilent(ctx context.Context, m *fleet.Machine) (isProbed bool, err error) {
	answers := s.Presenter().AgentResponds(m)
	if !answers && s.cfg.ProbeOS != nil {
		answers, isProbed = s.cfg.ProbeOS(ctx, m)
	}
	switch {
	case answers && (isProbed || m.RunsAgent()):
		return false, types.NewProblem(http.StatusConflict, "machine "+m.Name+" still responds; power it off or disconnect it first")
	case answers:
		return false, types.NewProblem(http.StatusConflict, "machine "+m.Name+" responded to its last probe, and no node can "+
			"probe it now; run lpmos status to check whether its site is disconnected")
	}
	return isProbed, nil
}

func replacementView(st *fleet.State, r *fleet.Replacement) types.Replacement {
	v := types.Replacement{Name: r.Old.Name, OldID: r.Old.ID, SpareID: r.Spare.ID, SpareName: r.Spare.Name,
		Changes: append([]string{}, r.Changes...), Warnings: omissionTexts(r.Omissions), PlanHash: r.Hash}
	warnIf := func(applies bool, format string, args ...any) {
		if applies {
			v.Warnings = append(v.Warnings, fmt.Sprintf(format, args...))
		}
	}
	if r.After.Preset != "" {
		v.Settings = "preset " + r.After.Preset
	} else if saved := r.After.Inherited.Spec; saved != nil {
		v.Settings = "the saved settings, with " + sourceText(saved.Settings)
	}
	warnIf(v.Settings == "", "%s has no preset or saved settings, so use lpmos install instead of lpmos reinstall", v.Name)
	warnIf(!r.Served, "LPMOS does not lease %s its IP address; if another DHCP server reserves one, change the MAC there", v.Name)
	warnIf(r.Old.RegionID != r.After.RegionID, "%s is in region %s, but the spare is in region %s, where the addresses may not work",
		v.Name, r.Old.RegionID, r.After.RegionID)
	warnIf(r.Spare.OutOfService != "", "the spare is out of service; before you install it, run lpmos machine set %s --in-service", v.Name)
	warnIf(r.Old.EveryBoot != nil, "the spare does not take over the profile that %s boots every time", v.Name)
	warnIf(st.KeyRing(r.Old.ID) != nil, "the recovery key of the old disks is kept: lpmos machine recovery-key %s", v.OldID)
	warnIf(view.HasInstalledOS(r.Old), "the old disks keep their OS, with its hostname and any static IP; keep them off the network")
	return v
}

var omissionWording = map[fleet.OmissionKind]string{
	fleet.OmittedLabel:     "label %s describes the old hardware, and does not move",
	fleet.OmittedDHCP:      "DHCP option %s is for an old NIC, and does not move",
	fleet.OmittedAddress:   "%s was on an additional NIC; assign it to one of the spare's NICs with lpmos machine set --other-address",
	fleet.OmittedBond:      "the bond of NICs %s does not move; list the spare's NICs with lpmos machine set --bond-macs",
	fleet.OmittedDisk:      "the choice of OS disk %s does not move, so the spare uses its own default",
	fleet.OmittedDataDisks: "data disks %s do not move, so the same layout uses as many of the spare's remaining disks",
	fleet.OmittedAlsoDisks: "the installer's additional disks %s do not move; specify the spare's disks when you reinstall",
	fleet.OmittedNIC:       "the network settings select a NIC by position instead of its old MAC (%s); check the spare's cabling",
	fleet.StaleInNetwork:   "the saved network file refers to old hardware (%s); reinstall with a corrected --network-config",
	fleet.StaleInUserData:  "the saved user data refers to old hardware (%s); reinstall with a corrected --user-data",
}

func omissionTexts(omissions []fleet.Omission) []string {
	texts := []string{}
	for _, o := range omissions {
		text := fmt.Sprintf(omissionWording[o.Kind], o.Value)
		if !slices.Contains(texts, text) { // the record and the saved settings often name the same disk
			texts = append(texts, text)
		}
	}
	return texts
}

// inheritedNotices repeats the omissions in the review of an install that starts from the inherited settings.
func inheritedNotices(m *fleet.Machine) []types.Notice {
	if m.Inherited == nil {
		return nil
	}
	return view.Warnings("Saved settings come from a replaced machine", omissionTexts(m.Inherited.Omissions)...)
}

// mayRepeatSettings reports whether an install can start from saved settings. m may be nil.
func mayRepeatSettings(m *fleet.Machine, sp fleet.Spec) bool {
	return m != nil && (sp.Reinstall != nil || m.Inherited != nil)
}
