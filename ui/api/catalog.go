package api

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// Catalog knows systems by name. Its errors are sentences for people.
type Catalog interface {
	// Entries fetches nothing.
	Entries() ([]types.CatalogEntry, error)
	// Newest looks up the latest upstream build of each named entry, and returns the results in the same order.
	Newest(ctx context.Context, names []string) []NewestBuild
	// Newer reports whether build a is newer than b.
	Newer(a, b string) bool
	// Import fetches and verifies a build, and returns its URL. On an error nothing is kept.
	Import(ctx context.Context, name, build string, opts ImportOptions) (img ImportedImage, origin fleet.ImageOrigin, url string, err error)
}

// NewestBuild is the result of looking up the latest build in a distribution's index.
type NewestBuild struct {
	Build string
	Err   error
}

func (s *Server) catalogRoutes() {
	route(s, http.MethodGet, "/catalog", 200, auth.Viewer, "List the image catalog (downloads nothing)", s.listCatalog)
	route(s, http.MethodPost, "/catalog/check", 200, auth.Operator, "Check upstream for the latest builds", s.checkCatalog)
	route(s, http.MethodPost, "/catalog/choose", 200, auth.Holder, "Resolve an image name for a set of machines (downloads nothing)", s.chooseFromCatalog)
	route(s, http.MethodPost, "/catalog/import", 200, auth.Admin, "Download, verify and import the latest build of a catalog image", s.importFromCatalog)
}

// slowRequest is a request that waits for other servers, for longer than the usual timeouts allow.
type slowRequest[T any] struct{ Body T }

// Resolve is called by huma once the body has been read.
func (*slowRequest[T]) Resolve(ctx huma.Context) []error {
	_, w := humago.Unwrap(ctx)
	rc := http.NewResponseController(w)
	// A connection without deadlines has no timeout.
	_ = rc.SetReadDeadline(time.Time{})
	_ = rc.SetWriteDeadline(time.Time{})
	return nil
}

// catalog returns the entries with the images that came from them.
func (s *Server) catalog() ([]types.CatalogEntry, error) {
	if s.cfg.Catalog == nil {
		return []types.CatalogEntry{}, nil
	}
	entries, err := s.cfg.Catalog.Entries()
	if err != nil {
		return nil, types.NewProblem(http.StatusConflict, fmt.Sprintf("cannot load the image catalog on node %s: %v", s.cfg.Name, err))
	}
	var images []*fleet.Image
	s.cfg.Cluster.View(func(st *fleet.State) { images = st.Images() })
	for i, e := range entries {
		for _, img := range images {
			if img.Origin != nil && img.Origin.Entry == e.Name {
				entries[i].Images = append(entries[i].Images, types.CatalogImage{Name: img.Name, Build: img.Origin.Build})
			}
		}
	}
	return entries, nil
}

func noEntry(name string) error {
	return types.NewProblem(http.StatusNotFound, "the image catalog has no entry named "+clip(name)+"; see lpmos image catalog")
}

func (s *Server) listCatalog(context.Context, *struct{}) (*struct{ Body types.CatalogList }, error) {
	entries, err := s.catalog()
	if err != nil {
		return nil, err
	}
	return &struct{ Body types.CatalogList }{types.CatalogList{Entries: entries}}, nil
}

// checkCatalog returns the entries that it has asked about.
func (s *Server) checkCatalog(ctx context.Context, in *slowRequest[types.CatalogCheck]) (*struct{ Body types.CatalogList }, error) {
	all, err := s.catalog()
	if err != nil {
		return nil, err
	}
	for _, name := range in.Body.Names {
		if !slices.ContainsFunc(all, func(e types.CatalogEntry) bool { return e.Means(name) }) {
			return nil, noEntry(name)
		}
	}
	asked := []types.CatalogEntry{}
	var names []string
	for _, e := range all {
		byDefault := len(in.Body.Names) == 0 && len(e.Images) > 0
		if byDefault || slices.ContainsFunc(in.Body.Names, e.Means) {
			asked, names = append(asked, e), append(names, e.Name)
		}
	}
	if len(asked) == 0 {
		return &struct{ Body types.CatalogList }{types.CatalogList{Entries: asked}}, nil
	}
	for i, newest := range s.cfg.Catalog.Newest(ctx, names) {
		e := &asked[i]
		if newest.Err != nil {
			e.Problem = newest.Err.Error()
			e.ErrorInfo = catalogErrorInfo(e.Name, newest.Err)
			continue
		}
		e.Newest = newest.Build
		for j, img := range e.Images {
			e.Images[j].Outdated = s.cfg.Catalog.Newer(e.Newest, img.Build)
		}
	}
	return &struct{ Body types.CatalogList }{types.CatalogList{Entries: asked}}, nil
}
