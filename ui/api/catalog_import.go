package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"syscall"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func (s *Server) importFromCatalog(ctx context.Context, in *slowRequest[types.CatalogOrder]) (*struct{ Body types.CatalogImport }, error) {
	entry, order, err := s.catalogOrder(in.Body)
	if err != nil {
		return nil, err
	}
	var kept *fleet.Image // which must not be replaced
	if !in.Body.Replace {
		kept = s.storedImage(order.Name)
	}
	if kept != nil && !cameFrom(kept, entry) {
		return nil, types.NewProblem(http.StatusConflict, fmt.Sprintf("image %s already exists and did not come from this catalog entry; "+
			"use --replace to overwrite it, or --name to import under another name", kept.Name))
	}
	newest := NewestBuild{Build: in.Body.Build}
	if newest.Build == "" {
		newest = s.cfg.Catalog.Newest(ctx, []string{entry.Name})[0]
	}
	if newest.Err != nil {
		err = notImported(order.Name, newest.Err)
		s.importReport(order.Name).end(err) // dashboards show a failed import from its event
		return nil, err
	}
	if kept != nil && (in.Body.Build != "" && in.Body.Build != kept.Origin.Build || order.Digest != "" && order.Digest != kept.Digest) {
		return nil, types.NewProblem(http.StatusConflict, fmt.Sprintf("image %s already exists as build %s with digest %s; use --replace to overwrite it", kept.Name, kept.Origin.Build, kept.Digest))
	}
	if kept != nil && s.cfg.Catalog.Newer(newest.Build, kept.Origin.Build) {
		return nil, types.NewProblem(http.StatusConflict, fmt.Sprintf("image %s already exists as build %s, and a newer build (%s) is available; "+
			"use --replace to overwrite the image, or --name to import under another name", kept.Name, kept.Origin.Build, newest.Build))
	}
	if kept != nil {
		return &struct{ Body types.CatalogImport }{types.CatalogImport{Image: s.imageWithCopies(kept)}}, nil
	}
	report := s.importReport(order.Name)
	img, err := s.fetchBuild(ctx, entry, newest.Build, order, report)
	report.end(err)
	if err != nil {
		return nil, err
	}
	return &struct{ Body types.CatalogImport }{types.CatalogImport{Image: *img, Fetched: true}}, nil
}

// buildName is strict because the name of a build becomes part of an upstream URL.
var buildName = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9._+~-]{0,63}$`)

// catalogOrder checks an order, and fills in what its entry says.
func (s *Server) catalogOrder(o types.CatalogOrder) (entry types.CatalogEntry, order types.ImageOrder, err error) {
	entries, err := s.catalog()
	if err != nil {
		return entry, order, err
	}
	at := slices.IndexFunc(entries, func(e types.CatalogEntry) bool { return e.Name == o.Entry })
	if at < 0 {
		return entry, order, noEntry(o.Entry)
	}
	entry = entries[at]
	order = types.ImageOrder{Name: cmp.Or(o.Name, entry.Name), OSType: cmp.Or(o.OSType, entry.OSType), OSVersion: cmp.Or(o.OSVersion, entry.OSVersion), Digest: strings.ToLower(o.Digest)}
	order.Replace = o.Replace
	order.AllowUnencrypted = o.AllowUnencrypted
	if o.Build != "" && !buildName.MatchString(o.Build) {
		return entry, order, fieldProblem("build", "invalid build; use the format shown by lpmos image show")
	}
	checked := order // complete would guess a version from the name
	if err := completeOrder(&checked); err != nil {
		return entry, order, err
	}
	return entry, order, nil
}

func (s *Server) fetchBuild(ctx context.Context, entry types.CatalogEntry, build string, order types.ImageOrder, report *importReport) (*types.Image, error) {
	got, origin, url, err := s.cfg.Catalog.Import(ctx, entry.Name, build, ImportOptions{Progress: report.progress, OnRetry: report.retry})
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
	img := imageOfOrder(&order, got, sourceOf(url))
	img.Arch, img.Origin = entry.Arch, &origin
	return s.registerImported(ctx, img, order)
}

func cameFrom(img *fleet.Image, entry types.CatalogEntry) bool {
	return img.Origin != nil && img.Origin.Entry == entry.Name
}

// notImported says why in one sentence, with the way that needs no catalogue.
func notImported(name string, why error) error {
	var p *types.Problem
	switch {
	case errors.Is(why, context.Canceled):
		return why
	case errors.As(why, &p), errors.Is(why, syscall.ENOSPC): // a problem on this node, which another source would not fix
		return importProblem(why)
	}
	info := catalogErrorInfo(name, why)
	reason := fmt.Sprintf("failed to import %s: %v", name, why)
	p = types.NewProblem(http.StatusBadRequest, reason+"; an image that you trust can be imported with "+info.Command)
	p.ErrorInfo = info
	p.Reason = reason
	return p
}
