package apitest

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Catalog has debian-13, talos and flatcar, whose signature is always wrong. It fetches from nowhere.
type Catalog struct {
	Build  atomic.Int32 // the newest of every entry
	Asked  atomic.Int32 // the number of upstream lookups
	During func()       // if set, is called in the middle of an import

	Unreachable atomic.Bool // looking up the newest build fails

	images *Images
}

// Entries are each system for amd64 and arm64.
func (c *Catalog) Entries() (all []types.CatalogEntry, _ error) {
	for _, e := range []types.CatalogEntry{
		{System: "debian-13", Title: "Debian 13", OSType: "debian", OSVersion: "13", Variant: "generic", Check: "digest over HTTPS"},
		{System: "flatcar", Title: "Flatcar", OSType: "flatcar", Variant: "stable", Check: "signature"},
		{System: "talos", Title: "Talos", OSType: "talos", Variant: "nocloud", Check: "HTTPS only"},
	} {
		e.Name, e.Arch, e.Host = e.System, "amd64", "images.example.org"
		arm := e
		arm.Name, arm.Arch = e.System+"-arm64", "arm64"
		all = append(all, e, arm)
	}
	return all, nil
}

// Newest answers Build.
func (c *Catalog) Newest(_ context.Context, names []string) (all []api.NewestBuild) {
	for range names {
		c.Asked.Add(1)
		if c.Unreachable.Load() {
			all = append(all, api.NewestBuild{Err: api.DownloadError{Err: errors.New("no route to images.example.org")}})
			continue
		}
		all = append(all, api.NewestBuild{Build: "v1." + strconv.Itoa(int(c.Build.Load()))})
	}
	return all
}

// Newer knows builds up to 9.
func (c *Catalog) Newer(a, b string) bool { return a > b }

// Import makes a different image of each entry and build.
func (c *Catalog) Import(ctx context.Context, name, build string, opts api.ImportOptions) (api.ImportedImage, fleet.ImageOrigin, string, error) {
	if c.During != nil {
		c.During()
	}
	if strings.HasPrefix(name, "flatcar") {
		return api.ImportedImage{}, fleet.ImageOrigin{}, "", errors.New("the signature of the image is wrong: the file is not the one that was signed")
	}
	img, err := c.images.Import(ctx, strings.NewReader("disk "+name+build), opts)
	origin := fleet.ImageOrigin{Entry: name, Build: build, Verified: "only that it came over HTTPS from images.example.org",
		Unverified: "who made it, and its content: no signature and no digest were checked"}
	return img, origin, "https://user:secret@images.example.org/" + name + ".raw", err
}
