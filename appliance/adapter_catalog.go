package appliance

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/images/catalog"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/types"
)

// catalogAdapter is the catalogue as the API sees it. It reads a site's file for each request, so that a
// change needs no restart, and a mistake in it does not stop the node.
type catalogAdapter struct {
	file, mirror string
	images       imageAdapter
}

func (c catalogAdapter) Entries() ([]types.CatalogEntry, error) {
	entries, err := catalog.Load(c.file, c.mirror)
	views := make([]types.CatalogEntry, len(entries))
	for i, e := range entries {
		views[i] = types.CatalogEntry{Name: e.Name, System: e.System, Title: e.Title, OSType: e.OS, OSVersion: e.Version,
			Arch: e.Arch, Variant: e.Variant, Note: e.Note, Metal: e.Metal, Host: e.Host(), Check: e.Check()}
	}
	return views, err
}

func (c catalogAdapter) entry(name string) (catalog.Entry, error) {
	entries, err := catalog.Load(c.file, c.mirror)
	if err != nil {
		return catalog.Entry{}, err
	}
	for _, e := range entries {
		if e.Name == name {
			return e, nil
		}
	}
	return catalog.Entry{}, fmt.Errorf("%s is no longer in the image catalog", name)
}

func (c catalogAdapter) Newest(ctx context.Context, names []string) []api.NewestBuild {
	finder := catalog.Finder{Fetcher: c.images.fetcher}
	found := make([]api.NewestBuild, len(names))
	for i, name := range names {
		e, err := c.entry(name)
		if err != nil {
			found[i].Err = err
			continue
		}
		found[i].Build, err = finder.Newest(ctx, e)
		found[i].Err = markDownloadError(err)
	}
	return found
}

func (catalogAdapter) Newer(a, b string) bool { return catalog.Newer(a, b) }

func (c catalogAdapter) Import(ctx context.Context, name, build string, o api.ImportOptions) (got api.ImportedImage, origin fleet.ImageOrigin, url string, err error) {
	e, err := c.entry(name)
	if err != nil {
		return got, origin, "", err
	}
	proof, err := catalog.Fetch(ctx, c.images.fetcher.Retrying(o.OnRetry), e, build, func(image io.Reader, size uint64) (err error) {
		o.FileBytes = size
		got, err = c.images.Import(ctx, image, o)
		return err
	})
	return got, fleet.ImageOrigin{Entry: name, Build: build, Verified: proof.Verified, Unverified: proof.Unverified}, proof.URL, markDownloadError(err)
}

func markDownloadError(err error) error {
	if errors.Is(err, catalog.ErrDownload) {
		return api.DownloadError{Err: err}
	}
	return err
}
