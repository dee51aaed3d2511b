package api

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// chooseFromCatalog turns to the catalogue only where the name gives the machines no image that they
// could start.
func (s *Server) chooseFromCatalog(ctx context.Context, in *struct{ Body types.ImageQuestion }) (*struct{ Body types.ImageChoice }, error) {
	name := in.Body.Name
	answer := &struct{ Body types.ImageChoice }{types.ImageChoice{Image: name}}
	machines, err := s.selected(in.Body.Selection)
	if err != nil {
		return nil, err
	}
	archs, meant := architecturesOf(machines), s.imagesMeant(name)
	if in.Body.Arrivals {
		machines = s.arrivalsAmong(machines)
	}
	if (len(machines) == 0 && !in.Body.Arrivals) || (len(meant) == 1 && startsOnAny(meant[0], archs)) {
		return answer, nil
	}
	entries, err := s.catalog()
	if err != nil {
		return nil, err
	}
	entries = slices.DeleteFunc(entries, func(e types.CatalogEntry) bool { return !e.Means(name) })
	if len(entries) == 0 {
		return answer, nil
	}
	if len(archs) > 1 {
		return nil, fieldProblem("select", fmt.Sprintf("the selected machines have different architectures (%s); install %s separately for each architecture", strings.Join(archs, " and "), name))
	}
	at := 0 // no machine has reported yet
	if len(archs) == 1 {
		at = slices.IndexFunc(entries, func(e types.CatalogEntry) bool { return e.Arch == archs[0] })
	}
	if at < 0 && len(meant) == 0 {
		return nil, fieldProblem("name", fmt.Sprintf("the image catalog has no %s for %s machines; see lpmos image catalog", name, archs[0]))
	}
	if at < 0 {
		return answer, nil
	}
	entry := entries[at]
	usable := slices.DeleteFunc(meant, func(img *fleet.Image) bool { return !startsOnAny(img, archs) })
	switch {
	case len(usable) > 1: // the install asks which one is meant
	case len(usable) == 1:
		answer.Body.Image = usable[0].Name
	case s.storedImage(entry.Name) != nil:
		answer.Body.Image = entry.Name
	case auth.CallerOf(ctx).Role != people.Admin:
		return nil, types.NewProblem(http.StatusForbidden, fmt.Sprintf("image %s is not imported yet; ask an admin to run lpmos image import %s", entry.Name, entry.Name))
	default:
		answer.Body = types.ImageChoice{Image: entry.Name, Fetch: &entry}
	}
	return answer, nil
}

// imagesMeant returns the stored images that an install could mean by a name.
func (s *Server) imagesMeant(name string) (meant []*fleet.Image) {
	s.cfg.Cluster.View(func(st *fleet.State) { meant = imagesMeantIn(st, name) })
	return meant
}

func imagesMeantIn(st *fleet.State, name string) []*fleet.Image {
	if img := st.Image(name); img != nil {
		return []*fleet.Image{img}
	}
	sp := fleet.SpecOf(fleet.Settings{Image: name})
	return fitting(st.Images(), strings.ToLower(sp.OSType()), strings.ToLower(sp.OSVersion))
}

// architecturesOf leaves out the machines that have not reported.
func architecturesOf(machines []*fleet.Machine) (archs []string) {
	for _, m := range machines {
		if m.Inventory != nil && m.Inventory.CPU.Arch != "" {
			archs = append(archs, m.Inventory.CPU.Arch)
		}
	}
	slices.Sort(archs)
	return slices.Compact(archs)
}

// startsOnAny counts what is not known in the image's favour.
func startsOnAny(img *fleet.Image, archs []string) bool {
	return img.Arch == "" || len(archs) == 0 || slices.Contains(archs, img.Arch)
}
