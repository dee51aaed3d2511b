//go:build linux

package imagecmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/images/catalog"
	"github.com/lpmos/lpmos/images/prepare"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// stored prepares an image of the cluster, and imports the result.
func (p *preparing) stored(ctx context.Context, c *client.Client, name string) (types.Image, error) {
	original, err := findImage(ctx, c, name)
	if err != nil {
		_, noFile := os.Stat(name)
		if noFile == nil {
			err = &cli.Hinted{Err: err, Hint: "to prepare the local file with that name, add --output"}
		}
		return types.Image{}, err
	}
	remote, err := images.OpenRemote(original.Digest, func(path string) (io.ReadCloser, error) { return c.ImageData(ctx, path) })
	if err != nil {
		return types.Image{}, &cli.Hinted{Err: fmt.Errorf("failed to download image %s: %w", name, err),
			Hint: "this requires the admin role, a node at least as new as this CLI, and a complete copy of the image; see lpmos image show " + name}
	}
	if p.ForMetal {
		p.Recipes, err = recipesOf(ctx, c)
		if err != nil {
			return types.Image{}, err
		}
	}
	order := types.ImageOrder{Name: cmp.Or(p.as, name), OSType: original.OSType, OSVersion: original.OSVersion,
		Replace: p.replace || p.as == "", AllowUnencrypted: p.allowUnencrypted}
	if err := p.checkTarget(ctx, c, original); err != nil {
		return types.Image{}, err
	}
	var prepared types.Image
	keep := func(result string) error {
		now, err := findImage(ctx, c, order.Name)
		if err == nil && order.Name == name && now.Digest != original.Digest {
			return &cli.ConflictError{Err: fmt.Errorf("image %s was replaced while it was being prepared; run the command again", name)}
		}
		p.Log("importing the result as %s", order.Name)
		prepared, err = p.upload(ctx, c, order, result)
		return err
	}
	// /tmp is often in memory.
	err = p.run(ctx, name, &prepare.Disk{Size: remote.Size(), Read: remote.Read}, cmp.Or(os.Getenv("TMPDIR"), "/var/tmp"), keep)
	return prepared, err
}

// checkTarget refuses an --as that would replace an image, or its encryption, without confirmation. The node would
// refuse it too, but only after all the work.
func (p *preparing) checkTarget(ctx context.Context, c *client.Client, original types.Image) error {
	all, err := c.Images(ctx)
	at := slices.IndexFunc(all, func(img types.Image) bool { return img.Name == p.as })
	if at < 0 {
		return err
	}
	if !p.replace {
		return &cli.ConflictError{Err: fmt.Errorf("image %s already exists; choose another name for --as, or use --replace to overwrite it", p.as)}
	}
	encrypts := p.Encrypt || wire.AsksForEncryption(original.Facts)
	if wire.AsksForEncryption(all[at].Facts) && !encrypts && !p.allowUnencrypted {
		return &cli.ConflictError{Err: fmt.Errorf("image %s encrypts the OS disk, and its replacement would not; "+
			"add --encrypt, or confirm with --allow-unencrypted", p.as)}
	}
	return nil
}

// recipesOf returns what the node's catalogue, which may be the site's own, says that servers need.
func recipesOf(ctx context.Context, c *client.Client) (recipes []catalog.Entry, err error) {
	entries, err := c.Catalog(ctx)
	for _, e := range entries {
		recipes = append(recipes, catalog.Entry{OS: e.OSType, Version: e.OSVersion, Arch: e.Arch, Metal: e.Metal})
	}
	return recipes, err
}

// upload imports a disk that was prepared or captured.
func (p *preparing) upload(ctx context.Context, c *client.Client, order types.ImageOrder, name string) (types.Image, error) {
	f, err := os.Open(name)
	if err != nil {
		return types.Image{}, err
	}
	defer func() { _ = f.Close() }()
	return Upload{Order: order, Log: p.Log, Compress: true}.Send(ctx, c, f)
}
