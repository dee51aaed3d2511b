package installcmd

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/imagecmd"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

// imageSource is what --image means with --standalone: a file, a URL, a system of the catalogue, or the name of an
// image that was imported earlier.
type imageSource struct {
	client *client.Client
	dirs   cli.StandaloneDirs
	notes  io.Writer

	allowUnencrypted bool

	given   string
	name    string               // of the image, unless it comes from the catalogue
	version string               // of a file or URL; it differs once a file has changed
	entries []types.CatalogEntry // one for each architecture
}

// findImageSource downloads nothing.
func findImageSource(node *cli.Node, cmd *cobra.Command, c *client.Client, given string) (*imageSource, error) {
	dirs, err := cli.FindStandaloneDirs()
	if err != nil {
		return nil, err
	}
	s := &imageSource{client: c, dirs: dirs, notes: cmd.ErrOrStderr(), given: given, name: cmp.Or(shared.ImageName(given), "image")}
	s.allowUnencrypted, _ = cmd.Flags().GetBool("allow-unencrypted") // every install has the flag
	if node.JSON {
		s.notes = io.Discard
	}
	info, err := os.Stat(given)
	isFile := err == nil && !info.IsDir()
	switch {
	case imagecmd.IsURL(given):
		s.version = given
		return s, nil
	case isFile && !info.Mode().IsRegular():
		return nil, &cli.UsageError{Err: fmt.Errorf("--image %s is not a regular file; save the image to a file first", given)}
	case isFile || !plain.ValidName(given):
		s.version, err = fileVersion(given)
		return s, err
	}
	return s, s.lookUpName(cmd.Context())
}

func fileVersion(path string) (string, error) {
	f, err := imagecmd.OpenImage(path)
	if err != nil {
		return "", err
	}
	defer func() { _ = f.Close() }()
	info, err := f.Stat()
	if err != nil {
		return "", err
	}
	return fmt.Sprint(info.Size(), info.ModTime().UnixNano(), inodeVersion(info)), nil
}

func (s *imageSource) lookUpName(ctx context.Context) error {
	s.name = s.given
	all, err := s.client.Catalog(ctx)
	if err != nil {
		return err
	}
	s.entries = slices.DeleteFunc(all, func(e types.CatalogEntry) bool { return !e.Means(s.given) })
	_, cached, err := cachedImage(ctx, s.client, s.name)
	if err != nil || cached || len(s.entries) > 0 {
		return err
	}
	return &cli.Hinted{Err: cli.NotFound("--image %s is not a file, a cached image or a name in the image catalog", s.given),
		Hint: "to list available images, run lpmos image catalog --standalone"}
}

// cachedImage returns the node's record of an image, if any, and whether the cache still has all of its data.
func cachedImage(ctx context.Context, c *client.Client, name string) (img types.Image, complete bool, err error) {
	all, err := c.Images(ctx)
	for _, img := range all {
		if img.Name == name {
			return img, img.Copies != nil && len(img.Copies.Complete) > 0, nil
		}
	}
	return img, false, err
}

// provide puts the image into the request, and imports it unless it is cached. So does a dry run: without the image
// there is no review, and only the cache changes.
func (s *imageSource) provide(ctx context.Context, req *types.BatchRequest, beforeImport func(arch string) error) error {
	m, err := s.client.Machine(ctx, req.Machines[0])
	if err != nil {
		return err
	}
	var arch string
	if m.Inventory != nil {
		arch = m.Inventory.CPU.Arch
	}
	entry, err := s.entryFor(arch)
	if err != nil {
		return err
	}
	req.Settings.Image = cmp.Or(entry.Name, s.name)
	img, complete, err := cachedImage(ctx, s.client, req.Settings.Image)
	if err != nil {
		return err
	}
	if complete && s.isSourceOf(img) {
		s.sayCached(img)
		return nil
	}
	// Check the request for other mistakes before the download. The placeholder keeps the node from validating an
	// outdated image that has the same name.
	probe := *req
	probe.Settings.Image = "not-imported-yet"
	_, err = s.client.PlanBatch(ctx, probe)
	if err != nil && !blamesImage(err) {
		return err
	}
	if err := beforeImport(arch); err != nil {
		return err
	}
	return s.importImage(ctx, entry, "")
}

// entryFor returns the zero value unless the source is the catalogue.
func (s *imageSource) entryFor(arch string) (none types.CatalogEntry, err error) {
	if len(s.entries) == 0 {
		return none, nil
	}
	for _, e := range s.entries {
		if arch == "" || e.Arch == arch {
			return e, nil
		}
	}
	return none, cli.NotFound("the image catalog has no %s for %s; see lpmos image catalog --standalone", s.given, arch)
}

func (s *imageSource) isSourceOf(img types.Image) bool {
	switch {
	case len(s.entries) > 0:
		return img.Origin != nil && img.Origin.Entry == img.Name
	case s.version != "":
		stamp, _ := os.ReadFile(s.stampFile()) // without it, the image is imported again
		return string(stamp) == s.stamp(img)
	}
	return true
}

func (s *imageSource) stampFile() string { return filepath.Join(s.dirs.Cache, s.name+".source") }

// stamp ties an image to its file or URL. It is a hash because a URL may contain a password.
func (s *imageSource) stamp(img types.Image) string {
	return fmt.Sprintf("%x\n", sha256.Sum256([]byte(img.Digest+s.version)))
}

func (s *imageSource) sayCached(img types.Image) {
	text := fmt.Sprintf("using the cached image %s from %s", img.Name, cli.When(img.CreatedAt))
	if len(s.entries) > 0 || imagecmd.IsURL(s.given) {
		text += "; to download it again, delete " + s.dirs.Cache
	}
	cli.Row(s.notes, text)
}

// importImage replaces the image of the same name. An empty build means the entry's newest.
func (s *imageSource) importImage(ctx context.Context, entry types.CatalogEntry, build string) (err error) {
	in := imagecmd.Importing{Progress: cli.Terminal(s.notes), Notes: s.notes}
	in.Order.AllowUnencrypted = s.allowUnencrypted
	var img types.Image
	if entry.Name != "" {
		cli.Row(s.notes, fmt.Sprintf("downloading %s for %s from %s", entry.Title, entry.Arch, entry.Host))
		img, err = in.ReplaceFromCatalog(ctx, s.client, entry, build)
	} else {
		cli.Row(s.notes, "importing "+shared.FileOf(s.given))
		in.Order.Name = s.name
		in.Order.Replace = true // the cached copy of a source that has changed
		img, err = in.Run(ctx, s.client, s.given)
	}
	if err != nil {
		return s.explain(err)
	}
	if s.version != "" {
		_ = os.WriteFile(s.stampFile(), []byte(s.stamp(img)), 0o600) // without it, the next run imports again
	}
	return cli.Table(s.notes, func(w io.Writer) {
		cli.Row(w, "imported", img.Name+", "+cli.Size(img.SizeBytes))
		imagecmd.ShowOrigin(w, img.Origin)
		cli.Row(w, "cached in", s.dirs.Cache+" (delete it to free the space)")
		_, _ = fmt.Fprintln(w)
	})
}

func (s *imageSource) explain(err error) error {
	switch {
	case client.StatusOf(err) == http.StatusInsufficientStorage:
		return &cli.Hinted{Err: err,
			Hint: "images are cached in " + s.dirs.Cache + "; free up space there, or set XDG_CACHE_HOME to a directory on another disk"}
	case len(s.entries) > 0:
		return &cli.Hinted{Err: err, Hint: "with --standalone, --image also accepts a file or URL"}
	case imagecmd.IsURL(s.given):
		return &cli.Hinted{Err: err, Hint: "download the image manually and use --image FILE, or run " +
			"lpmos image import --standalone URL --sha256 DIGEST, then use --image " + s.name}
	}
	return err
}

// restoreForResume imports the image again if an unfinished install needs it and the cache was deleted.
func (s *imageSource) restoreForResume(ctx context.Context) error {
	tasks, err := s.client.Tasks(ctx, client.TaskFilter{})
	if err != nil {
		return err
	}
	for _, task := range tasks {
		var entry types.CatalogEntry
		for _, e := range s.entries {
			if e.Name == task.Image || settings.IsCopyOf(task.Image, e.Name) {
				entry = e
			}
		}
		open := (&fleet.Task{Status: task.Status}).Open()
		source := cmp.Or(entry.Name, s.name)
		isCopy := settings.IsCopyOf(task.Image, source)
		if !open || (task.Image != source && !isCopy) {
			continue
		}
		img, complete, err := cachedImage(ctx, s.client, task.Image)
		if err != nil || complete {
			return err
		}
		if isCopy { // preparing again would not give the approved digest
			return &cli.ConflictError{Err: fmt.Errorf("the unfinished install of %s needs image %s, which is no longer cached; "+
				"run lpmos task cancel --standalone %s, then run this command again", task.MachineName, task.Image, task.ID)}
		}
		build := ""
		if img.Origin != nil {
			build = img.Origin.Build // the approval is for this one
		}
		return s.importImage(ctx, entry, build)
	}
	return nil
}
