package planner

import (
	"errors"
	"maps"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// CheckStorageImage refuses an image that cannot give any machine the mirror or the data disks. The refusal also has
// the later obstacles of these installs, with one example of each.
func CheckStorageImage(set settings.Settings, img *planning.Image, installs ...planning.Input) error {
	err := checkStorageImage(set, img)
	if err == nil {
		return nil
	}
	all := asRefused(err)
	seen := map[string]bool{}
	for _, in := range slices.Concat([]planning.Input{{Settings: set, Image: img}}, installs) {
		own := asRefused(withLaterObstacles(checkStorageImage(set, img), in)).finding
		if own.Args["has_data"] != "" {
			all.finding.Args = own.Args
		}
		for _, hint := range own.Hints {
			key := hint.Kind
			if hint.Kind == finding.WillNotComeBack {
				key += finding.WayOn(hint)
			}
			switch {
			case seen[key]:
			case len(installs) > 1 && hint.Kind == finding.WillNotComeBack:
				all.hint(found("on_machine", "machine", in.Machine.Name, "because", &hint))
			default:
				all.hint(&hint)
			}
			seen[key] = true
		}
	}
	return refusalOf(all)
}

// withLaterObstacles adds to the refusal of an install what the user would run into after fixing it. The planner
// stops at its first refusal, so it plans again as if the fix had been made. err may be nil.
func withLaterObstacles(err error, in planning.Input) error {
	first, isRefusal := errors.AsType[*refused](err)
	installsImage := in.Image != nil && in.Image.Facts != nil && in.Profile == nil && !in.Settings.OnlyErases()
	if !isRefusal || !installsImage {
		return err
	}
	args := map[string]string{}
	var plan wire.Plan
	last := first
	assumed := in
	for assumeFixed(&assumed, last.finding.Kind) {
		err = checkStorageImage(assumed.Settings, assumed.Image)
		if err == nil && in.Machine != nil && in.Machine.Inventory != nil {
			plan, err = planAssumed(assumed)
		}
		if err == nil {
			break
		}
		last = asRefused(err)
		// Only preparing finds the mounts of some images.
		if last.finding.Kind == "root_unknown" {
			break
		}
		first.hint(last.finding)
	}
	var disks []diskInUse
	if err == nil && plan.Image.Name != "" {
		disks = disksInUse(&plan)
		if plan.LosesData() && (in.Reinstall == nil || !ErasesOnlyOwnOS(in.Machine, &plan)) {
			args["has_data"] = "true"
		}
	}
	switch {
	case in.Machine == nil, last.finding.Kind == "other_architecture":
	case last.field == "mirror" && err != nil, last.field == "data" && err != nil: // it takes another image
	case in.Machine.Inventory != nil:
		o := checkBoot(withUplink(in.Machine, in.Settings), in.Settings, in.Image, disks)
		if len(o.obstacles) > 0 {
			first.hint(o.verdict())
		} else if assumed.Image != in.Image { // one preparation should be enough
			first.hint(o.warnings...)
		}
	case assumed.Image != in.Image && cure(in.Image).Kind == "prepare_for_metal":
		first.hint(found("drivers_may_be_needed"), cure(in.Image))
	}
	if len(first.finding.Hints) > 0 || len(args) > 0 {
		args["image"] = in.Image.Name
		maps.Copy(args, first.finding.Args)
		first.finding.Args = args
	}
	return first
}

func planAssumed(in planning.Input) (wire.Plan, error) {
	in, err := withSizesAsRules(in)
	if err != nil {
		return wire.Plan{}, err
	}
	return planOnSoundDisks(in)
}

// assumeFixed changes the input as the advice of a refusal would. It reports false if nothing changes, or if the fix
// needs a decision.
func assumeFixed(in *planning.Input, kind string) bool {
	allTools := []wire.Tool{wire.ToolLVM, wire.ToolMdadm, wire.ToolExt4, wire.ToolXFS}
	img, facts := *in.Image, *in.Image.Facts
	switch {
	case kind == "root_is_mirrored" && !in.Settings.Mirror:
		in.Settings.Mirror = true
		return true
	case kind == "not_ready_for_mirror" && !facts.MirrorReady:
		facts.MirrorReady = true
	case kind == "data_needs_tools" && !slices.Equal(facts.Tools, allTools):
		facts.Tools = allTools
	default:
		return false
	}
	img.Facts = &facts
	in.Image = &img
	return true
}
