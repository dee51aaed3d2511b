package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// CatalogOrder is the body of POST /catalog/import.
type CatalogOrder struct {
	Entry     string `json:"entry" maxLength:"64" doc:"Its name in the catalogue"`
	Name      string `json:"name,omitempty" maxLength:"64" doc:"Of the image; that of the entry by default"`
	OSType    string `json:"os_type,omitempty" maxLength:"64" doc:"That of the entry by default"`
	OSVersion string `json:"os_version,omitempty" maxLength:"64" doc:"That of the entry by default"`
	Build     string `json:"build,omitempty" maxLength:"64" doc:"The newest by default"`
	Digest    string `json:"digest,omitempty" maxLength:"64" doc:"Expected digest of the image, as an earlier import gave it"`
	Replace   bool   `json:"replace,omitempty" doc:"Fetch it although there is an image of that name, and replace that"`
}

// CatalogImport is the outcome of an import from the catalogue.
type CatalogImport struct {
	Image   Image `json:"image"`
	Fetched bool  `json:"fetched" doc:"False if the image was there already, in its newest build"`
}

func (s *Server) importFromCatalog(ctx context.Context, in *slowRequest[CatalogOrder]) (*struct{ Body CatalogImport }, error) {
	entry, order, err := s.catalogOrder(in.Body)
	if err != nil {
		return nil, err
	}
	var kept *fleet.Image // which must not be replaced
	if !in.Body.Replace {
		kept = s.storedImage(order.Name)
	}
	if kept != nil && !cameFrom(kept, entry) {
		return nil, NewProblem(http.StatusConflict, fmt.Sprintf("there is already an image %s, which did not come from this entry of the catalogue; "+
			"--replace replaces it, and --name gives the new one another name", kept.Name))
	}
	newest := NewestBuild{Build: in.Body.Build}
	if newest.Build == "" {
		newest = s.cfg.Catalog.Newest(ctx, []string{entry.Name})[0]
	}
	if newest.Err != nil {
		return nil, notImported(order.Name, newest.Err)
	}
	if kept != nil && (in.Body.Build != "" && in.Body.Build != kept.Origin.Build || order.Digest != "" && order.Digest != kept.Digest) {
		return nil, NewProblem(http.StatusConflict, fmt.Sprintf("image %s is build %s with digest %s; --replace replaces it", kept.Name, kept.Origin.Build, kept.Digest))
	}
	if kept != nil && s.cfg.Catalog.Newer(newest.Build, kept.Origin.Build) {
		return nil, NewProblem(http.StatusConflict, fmt.Sprintf("image %s is build %s, and the newer build %s exists; "+
			"--replace replaces it, and --name gives the new one another name", kept.Name, kept.Origin.Build, newest.Build))
	}
	if kept != nil {
		return &struct{ Body CatalogImport }{CatalogImport{Image: s.imageWithCopies(kept)}}, nil
	}
	report := s.importReport(order.Name)
	img, err := s.fetchBuild(ctx, entry, newest.Build, order, in.Body.Replace, report)
	report.end(err)
	if err != nil {
		return nil, err
	}
	return &struct{ Body CatalogImport }{CatalogImport{Image: *img, Fetched: true}}, nil
}

// buildName is strict, because a build becomes part of a publisher's URL.
var buildName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._+~-]{0,63}$`)

// catalogOrder checks an order, and fills in what its entry says.
func (s *Server) catalogOrder(o CatalogOrder) (entry CatalogEntry, order ImageOrder, err error) {
	entries, err := s.catalog()
	if err != nil {
		return entry, order, err
	}
	at := slices.IndexFunc(entries, func(e CatalogEntry) bool { return e.Name == o.Entry })
	if at < 0 {
		return entry, order, noEntry(o.Entry)
	}
	entry = entries[at]
	order = ImageOrder{Name: cmp.Or(o.Name, entry.Name), OSType: cmp.Or(o.OSType, entry.OSType), OSVersion: cmp.Or(o.OSVersion, entry.OSVersion), Digest: strings.ToLower(o.Digest)}
	if o.Build != "" && !buildName.MatchString(o.Build) {
		return entry, order, fieldProblem("build", "write the build as lpmos image show prints it")
	}
	checked := order // complete would guess a version from the name
	if err := checked.complete(); err != nil {
		return entry, order, err
	}
	s.cfg.Cluster.View(func(st *fleet.State) { err = st.CheckLevel(fleet.LevelConsent, "import from the catalogue") })
	return entry, order, err
}

func (s *Server) fetchBuild(ctx context.Context, entry CatalogEntry, build string, order ImageOrder, replace bool, report *importReport) (*Image, error) {
	got, origin, url, err := s.cfg.Catalog.Import(ctx, entry.Name, build, ImportOptions{Progress: report.progress})
	if err != nil {
		return nil, notImported(order.Name, err)
	}
	if got.Arch != "" && got.Arch != entry.Arch {
		err = notImported(order.Name, fmt.Errorf("the image is for %s, not for %s", got.Arch, entry.Arch))
		return nil, errors.Join(err, s.release(got.Digest))
	}
	if err := s.checkPinned(order, got); err != nil {
		return nil, err
	}
	var before string
	if old := s.storedImage(order.Name); old != nil {
		before = old.Digest
	}
	if !replace && before != "" && before != got.Digest {
		err = NewProblem(http.StatusConflict, fmt.Sprintf("another image %s was imported meanwhile, and is kept; --replace replaces it", order.Name))
		return nil, errors.Join(err, s.release(got.Digest))
	}
	img := order.image(got, sourceOf(url))
	img.Arch, img.Origin = entry.Arch, &origin
	return s.register(ctx, img, before)
}

func cameFrom(img *fleet.Image, entry CatalogEntry) bool {
	return img.Origin != nil && img.Origin.Entry == entry.Name
}

// notImported says why in one sentence, with the way that needs no catalogue.
func notImported(name string, why error) error {
	var p *Problem
	switch {
	case errors.Is(why, context.Canceled):
		return why
	case errors.As(why, &p), errors.Is(why, syscall.ENOSPC): // the node's fault, which another source would not mend
		return importProblem(why)
	}
	return NewProblem(http.StatusBadRequest, fmt.Sprintf("%s was not imported: %v; "+
		"an image that you trust can be imported with lpmos image import FILE|URL --name %s", name, why, name))
}
