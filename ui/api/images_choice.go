package api

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/osname"
)

// chooseImage finds the image that a spec means. The rules need the full name; people say "rocky"
// and "9". An exact match always wins. Without any match the spec is left for the rules to refuse.
func (s *Server) chooseImage(sp *fleet.Spec, m *fleet.Machine) error {
	var all []*fleet.Image
	s.cfg.Cluster.View(func(st *fleet.State) { all = st.Images() })
	if sp.Image == "" || slices.ContainsFunc(all, func(img *fleet.Image) bool { return img.Name == sp.Image }) {
		return nil
	}
	fit := fitting(all, strings.ToLower(sp.OSType()), strings.ToLower(sp.OSVersion)) // people write Rocky, too
	if len(fit) > 1 && m != nil && m.Inventory != nil && m.Inventory.CPU.Arch != "" {
		if starts := slices.DeleteFunc(slices.Clone(fit), func(img *fleet.Image) bool { return img.Arch != "" && img.Arch != m.Inventory.CPU.Arch }); len(starts) > 0 {
			fit = starts
		}
	}
	switch len(fit) {
	case 0:
		return nil
	case 1:
		sp.Image, sp.OSVersion = fit[0].Name, ""
		return nil
	}
	names := make([]string, len(fit))
	for i, img := range fit {
		names[i] = img.Name
	}
	return fieldProblem("image", fmt.Sprintf("%d images match %s: %s; specify the full image name as os_type (--image %s)",
		len(fit), clip(strings.TrimSpace(sp.OSType()+" "+sp.OSVersion)), strings.Join(names, ", "), names[0]))
}

// askedSystem parses a short name such as "opensuse-leap-15.6", "rocky9" or "jammy". Anything longer
// is the name of an image that does not exist.
var askedSystem = lazyregexp.New(`^[a-z]+(-(linux|leap|stream|coreos))?(-?(\d+(\.\d+)*((u|-?sp)\d+)?|` + strings.Join(slices.Sorted(maps.Keys(osname.Releases)), "|") + `))?$`)

// fitting returns the images of a system, and of a version if one is given: 9 matches 9.8.
func fitting(all []*fleet.Image, osType, osVersion string) (fit []*fleet.Image) {
	asked := []osname.KnownSystem{{Name: osType, Version: osVersion}}
	if whole := fleet.ImageName(osType, osVersion); askedSystem.MatchString(whole) {
		if known, ok := osname.RecogniseSystem(whole); ok {
			asked = append(asked, known)
		}
	}
	for _, img := range withoutPreparedCopies(all) {
		has := []osname.KnownSystem{{Name: img.OSType, Version: img.OSVersion}}
		if fleet.ImageName(img.OSType, img.OSVersion) == img.Name { // no system was given at import
			if known, ok := osname.RecogniseSystem(img.Name); ok {
				has = append(has, known)
			}
		}
		if slices.ContainsFunc(asked, func(a osname.KnownSystem) bool { return slices.ContainsFunc(has, a.Covers) }) {
			fit = append(fit, img)
		}
	}
	return fit
}
