package site

import (
	"reflect"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// safeguards says of every key of an object whether it guards against harm. One that does has a function, which
// is asked when the key's value changes. It returns what can happen now, or "" if the change weakens nothing.
// A key that guards nothing has nil. A test fails for a key that is missing.
type safeguards[T any] map[string]func(was, is *T) string

// Object is what a site declares.
type Object[T any] interface{ Safeguards() safeguards[T] }

// Weakenings says how a change to an object weakens its safeguards. is is nil if the object is removed.
func Weakenings[T Object[T]](was, is *T) (all []string) {
	if is == nil {
		is = new(T)
	}
	guards := (*was).Safeguards()
	from, to := reflect.ValueOf(was).Elem(), reflect.ValueOf(is).Elem()
	for _, k := range keysOf(from.Type()) {
		judge := guards[k.name]
		if judge == nil || len(compare(k.name, k.in(from), k.in(to))) == 0 {
			continue
		}
		effect := judge(was, is)
		if effect != "" && !slices.Contains(all, effect) {
			all = append(all, effect)
		}
	}
	return all
}

// Safeguards expects that both policies have all of their values, defaults too.
func (Policy) Safeguards() safeguards[Policy] {
	const moreErases = "weakens the policy: one user can approve more erases in the same period"
	return safeguards[Policy]{
		"second_approver": func(was, is *Policy) string {
			return when(falls(was.SecondApprover, is.SecondApprover, fleet.SecondAlways, fleet.SecondOverCap, fleet.SecondNever),
				"weakens the policy: fewer erases require a second approver")
		},
		"approval_cap": func(was, is *Policy) string {
			return when(*is.ApprovalCap > *was.ApprovalCap, moreErases)
		},
		"approval_window_minutes": func(was, is *Policy) string {
			return when(*is.ApprovalWindowMinutes < *was.ApprovalWindowMinutes, moreErases)
		},
		"approval_life_minutes": func(was, is *Policy) string {
			return when(*is.ApprovalLifeMinutes > *was.ApprovalLifeMinutes, "weakens the policy: approvals last longer")
		},
		"power_gap_seconds": func(was, is *Policy) string {
			return when(*is.PowerGapSeconds < *was.PowerGapSeconds, "weakens the policy: more machines are powered on at the same time")
		},
		"soft_off_seconds": func(was, is *Policy) string {
			return when(*is.SoftOffSeconds < *was.SoftOffSeconds, "weakens the policy: machines have less time to shut down before a forced power-off")
		},
		"keep_tasks": func(was, is *Policy) string {
			isLower := *was.KeepTasks == 0 || *is.KeepTasks < *was.KeepTasks
			return when(*is.KeepTasks != 0 && isLower, "permanently deletes older finished tasks")
		},
		"concerns": func(was, _ *Policy) string {
			return when(was.Concerns == "refuse", "weakens the policy: installs on failing hardware are no longer blocked")
		},
		"confirm_shutdowns": func(was, _ *Policy) string {
			return when(was.ConfirmShutdowns == "always", "weakens the policy: scripts no longer have to confirm how many machines they shut down")
		},
	}
}

func (Image) Safeguards() safeguards[Image] {
	unverified := func(was, is *Image) string {
		return when(was.Catalog+was.SHA256+was.SHA512 != "" && is.URL != "" && is.SHA256+is.SHA512 == "",
			"the download is no longer verified against the upstream checksum")
	}
	return safeguards[Image]{
		"catalog": unverified, "sha256": unverified, "sha512": unverified,
		"name": nil, "build": nil, "url": nil, "file": nil, "digest": nil, "os_type": nil, "os_version": nil,
	}
}

func (Preset) Safeguards() safeguards[Preset] {
	return safeguards[Preset]{
		"disk": func(was, _ *Preset) string { return otherDisk(was.Disk) },
		"profile": func(_, is *Preset) string {
			return when(is.Profile != "", "installs run the installer of profile "+is.Profile+", which LPMOS cannot restrict to the approved disks")
		},
		"also_disks": func(was, is *Preset) string {
			return when(!hasAll(was.AlsoDisks, is.AlsoDisks), "installs erase additional disks")
		},
		"erase_others": func(was, is *Preset) string {
			if was.EraseOthers == "" {
				return "installs also erase the machine's other disks"
			}
			return when(falls(was.EraseOthers, is.EraseOthers, wire.ErasePurge, wire.EraseClear, wire.EraseQuick),
				"installs erase the other disks less thoroughly")
		},
		"mirror": func(_, is *Preset) string {
			if is.Mirror {
				return "installs erase a second disk, for the mirror"
			}
			return "new installs are not mirrored and do not survive a disk failure"
		},
		"data": func(_, is *Preset) string {
			if len(is.Data) == 0 {
				return "installs no longer set up data disks"
			}
			return "installs may erase different data disks or use a different layout"
		},
		"old_data": func(_, is *Preset) string {
			return when(is.OldData == fleet.EraseData, "installs erase the data disks of an earlier install")
		},
		"fast_boot": func(_, is *Preset) string {
			return when(is.FastBoot, "a machine may be reset if its new OS does not respond after a fast boot")
		},
		"name": nil, "default": nil, "image": nil, "keep_root_size": nil, "ssh_keys": nil, "user_data": nil, "user_data_from": nil,
		"allow_unencrypted": nil, "skip_clear": nil, // no preset can have them
		"names": nil, "network": nil, "network_config": nil, "network_config_from": nil,
	}
}

func (Profile) Safeguards() safeguards[Profile] {
	needsNoApproval := func(p *Profile) bool { return p.Erases != nil && !*p.Erases }
	runs := func(was, is *Profile) string {
		return when(needsNoApproval(was) && needsNoApproval(is), "changes a boot profile that runs without approval")
	}
	return safeguards[Profile]{
		"erases": func(_, is *Profile) string {
			return when(needsNoApproval(is), "booting this profile no longer requires approval")
		},
		"kind": runs, "kernel": runs, "initrds": runs, "bios": runs, "uefi": runs, "files": runs, "args": runs, "script": runs, "answers": runs,
		"args_from": runs, "script_from": runs,
		"name": nil, "text": nil,
	}
}

// All terms of a filter have to match, so each further one narrows it.
func (Expectation) Safeguards() safeguards[Expectation] {
	const effect = "machines that fail the current expectation may become installable"
	return safeguards[Expectation]{
		"select": func(was, is *Expectation) string {
			return when(is.Select != "*" && !hasAll(strings.Fields(was.Select), strings.Fields(is.Select)), effect)
		},
		"expect": func(was, is *Expectation) string {
			return when(!hasAll(strings.Fields(is.Expect), strings.Fields(was.Expect)), effect)
		},
		"name": nil,
	}
}

func (Pool) Safeguards() safeguards[Pool] {
	return safeguards[Pool]{
		"method": func(_, is *Pool) string {
			return when(is.Erase == string(wire.EraseClear), "machines are erased less thoroughly between holders")
		},
		"machines": func(was, is *Pool) string {
			return when(!hasAll(is.Machines, was.Machines), "machines removed from the pool become available to any operator")
		},
		"name": nil, "longest_hours": nil,
	}
}

func (BMCNetwork) Safeguards() safeguards[BMCNetwork] {
	return safeguards[BMCNetwork]{"network": nil, "user": nil, "password": nil}
}

func (Webhook) Safeguards() safeguards[Webhook] {
	return safeguards[Webhook]{
		"url": func(was, is *Webhook) string {
			return when(is.URL != nil && strings.HasPrefix(was.URL.Value, "https:") && !strings.HasPrefix(is.URL.Value, "https:"),
				"events are no longer encrypted in transit")
		},
		"events": func(was, is *Webhook) string {
			getsAll := func(w *Webhook) bool { return len(w.Events) == 0 || slices.Contains(w.Events, fleet.AllEvents) }
			return when(!getsAll(is) && (getsAll(was) || !hasAll(is.Events, was.Events)), "the webhook may receive fewer events")
		},
		"name": func(_, _ *Webhook) string {
			return "the webhook receives no more events, and pending deliveries are discarded"
		},
		"secret": nil,
	}
}

func (Machine) Safeguards() safeguards[Machine] {
	const otherHardware = "the hardware with the previous identifiers is no longer protected from installs"
	isBarred := func(m *Machine) bool { return m.Protected || m.OutOfService != "" }
	return safeguards[Machine]{
		"protected": func(was, _ *Machine) string {
			return when(was.Protected, "removes protection: the machine can be erased again")
		},
		"out_of_service": func(_, is *Machine) string {
			return when(is.OutOfService == "", "returns the machine to service: it can be installed and powered on again")
		},
		"disk": func(was, _ *Machine) string { return otherDisk(was.Disk) },
		"macs": func(was, is *Machine) string {
			return when(isBarred(was) && isBarred(is) && !hasAll(is.MACs, was.MACs), otherHardware)
		},
		"serial": func(was, is *Machine) string {
			return when(isBarred(was) && isBarred(is) && was.Serial != "", otherHardware)
		},
		// These lead to the safeguards of presets, expectations and roles, and the node follows them there.
		"preset": nil, "name": nil, "labels": nil, "dhcp": nil,
		// The node judges these too, because it knows which addresses are in use and which BMC has answered.
		"address": nil, "address6": nil, "other_addresses": nil, "bmc": nil,

		"gateway": nil, "dns": nil, "bmc_user": nil, "bmc_password": nil, "boots_by": nil, "gateway6": nil, "region": nil, "note": nil,
		"bond_macs": nil, "bootloader": nil,
	}
}

func otherDisk(former string) string {
	return when(former != "", "installs may erase a disk other than "+former)
}

func when(weakens bool, effect string) string {
	if weakens {
		return effect
	}
	return ""
}

// falls reports whether a value moves down a scale.
func falls[V comparable](was, is V, strictestFirst ...V) bool {
	return slices.Index(strictestFirst, is) > slices.Index(strictestFirst, was)
}

func hasAll(list, wanted []string) bool {
	return !slices.ContainsFunc(wanted, func(one string) bool { return !slices.Contains(list, one) })
}
