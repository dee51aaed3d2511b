package api

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/checkup"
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
	command := fleet.ReplaceMachine{MachineID: old.ID, SpareID: spare.ID, Hash: in.Body.PlanHash, RAIDLevel: raidLevelOfOS(old)}
	var plan *fleet.Replacement
	var v types.Replacement
	s.cfg.Cluster.View(func(st *fleet.State) {
		plan, err = st.PlanReplacement(command)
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

// raidLevelOfOS is "" unless the machine's OS is, or was meant to be, on a hardware RAID volume.
func raidLevelOfOS(m *fleet.Machine) string {
	switch {
	case m.Installed != nil:
		return checkup.RAIDLevel(m, m.Installed.Disk)
	case m.Inherited != nil:
		return m.Inherited.RAIDLevel
	}
	return ""
}

func hasVolumeOfLevel(m *fleet.Machine, level string) bool {
	return m.RAID != nil && slices.ContainsFunc(m.RAID.AllVolumes(), func(v hwraid.Volume) bool { return v.Level == level })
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
		Changes: append([]string{}, r.Changes...), Warnings: leftBehind(st, r), PlanHash: r.Hash}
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
	warnIf(r.Spare.OutOfService != "", "the spare is out of service; before you install it, run lpmos machine set %s --in-service", v.Name)
	level := r.After.Inherited.RAIDLevel
	warnIf(level != "" && !hasVolumeOfLevel(r.Spare, level),
		"the old OS was on a RAID %s volume, and the spare is not known to have one; before you install it, see lpmos machine raid %s", level, v.Name)
	warnIf(r.Old.EveryBoot != nil, "the spare does not take over the profile that %s boots every time", v.Name)
	warnIf(st.KeyRing(r.Old.ID) != nil, "the recovery key of the old disks is kept: lpmos machine recovery-key %s", v.OldID)
	warnIf(view.HasInstalledOS(r.Old), "the old disks keep their OS, with its hostname and any static IP; keep them off the network")
	return v
}

// leftBehind lists what the spare does not get, or cannot use, because it refers to the old hardware.
func leftBehind(st *fleet.State, r *fleet.Replacement) []string {
	texts := []string{}
	addIf := func(applies bool, format string, args ...any) {
		if applies {
			texts = append(texts, fmt.Sprintf(format, args...))
		}
	}
	old, after := r.Old, r.After
	for _, key := range slices.Sorted(maps.Keys(old.Labels)) {
		addIf(after.Labels[key] != old.Labels[key], "label %s=%s describes the old hardware, and does not move", key, old.Labels[key])
	}
	for _, key := range slices.Sorted(maps.Keys(old.DHCP)) {
		addIf(after.DHCP[key] == "", "DHCP option %s is for an old NIC, and does not move", key)
	}
	for _, mac := range old.IDs.MACs {
		ip := cmp.Or(old.OtherAddresses[mac], old.WaitingAddresses[mac])
		addIf(ip != "", "%s was on an additional NIC; assign it to one of the spare's NICs with lpmos machine set --other-address", ip)
	}
	addIf(old.BondMACs != "", "the bond of NICs %s does not move; list the spare's NICs with lpmos machine set --bond-macs", old.BondMACs)

	was, now := st.ReinstallSettings(old), st.ReinstallSettings(after)
	addIf(was.Disk != "" && was.Disk != now.Disk, "the choice of OS disk %s does not move, so the spare uses its own default", was.Disk)
	for i, entry := range now.Data {
		addIf(entry.Disks != was.Data[i].Disks, "data disks %s do not move, so the layout uses as many of the spare's disks", was.Data[i].Disks)
	}
	addIf(len(was.AlsoDisks) > len(now.AlsoDisks), "the installer's additional disks do not move; reinstall with --also-disk")
	if now.Network != nil {
		for _, network := range now.Network.Networks() {
			for _, nic := range network.Cards {
				mac, _ := wire.ParseFullMAC(nic) // "boot" and positions fit any machine
				addIf(slices.Contains(after.Replaced.MACs, mac), "the network settings select old NIC %s; reinstall with --nic or --network", mac)
			}
		}
	}
	mac := replacedMACIn(now.NetworkConfig, after)
	addIf(mac != "", "the network file refers to old NIC %s; reinstall with a corrected --network-config", mac)
	mac = replacedMACIn(now.UserData, after)
	addIf(mac != "", "the user data refers to old NIC %s; reinstall with a corrected --user-data", mac)
	return texts
}

// replacedMACIn returns a MAC in a user's file that the spare lacks and the replaced machine had, or "".
func replacedMACIn(file string, spare *fleet.Machine) string {
	file = strings.ToLower(file)
	for _, mac := range spare.Replaced.MACs {
		if strings.Contains(file, mac) && !slices.Contains(spare.IDs.MACs, mac) {
			return mac
		}
	}
	return ""
}

// checkInheritedNetwork refuses a network file that was written for the replaced machine, because the spare would
// boot without a network. asked has the settings of the request itself.
func checkInheritedNetwork(m *fleet.Machine, sp fleet.Spec, asked fleet.Settings) error {
	if !m.IsUninstalledSpare() || asked.NetworkConfig != "" {
		return nil
	}
	mac := replacedMACIn(sp.NetworkConfig, m)
	if mac == "" {
		return nil
	}
	return types.NewProblem(http.StatusConflict, "the network file of machine "+m.Name+" refers to NIC "+mac+
		" of the machine that it replaced; specify a corrected file with --network-config")
}

// mayRepeatSettings reports whether an install can start from saved settings. m may be nil.
func mayRepeatSettings(m *fleet.Machine, sp fleet.Spec) bool {
	return m != nil && (sp.Reinstall != nil || m.Inherited != nil)
}
