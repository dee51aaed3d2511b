package sitecmd

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/textfile"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/imagecmd"
	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/site"
)

// measureFiles works out the digests by which the node tells whether it has the site's files already.
func (a *applying) measureFiles() (mistakes site.Mistakes) {
	check := func(path string, err error) {
		if err != nil {
			mistakes = append(mistakes, site.Mistake{Place: a.source.PlaceOf(path), Text: err.Error()})
		}
	}
	for i := range a.source.Images {
		img, path := &a.source.Images[i], site.Item("images", i)+".file"
		if img.File != "" && img.Digest+img.SHA256+img.SHA512 == "" {
			check(path, measureImage(a.source.Locate(path, img.File), img))
		}
	}
	for path, f := range a.profileFiles() {
		check(path, measureFile(a.source.Locate(path, f.File), f))
	}
	return mistakes
}

// profileFiles returns the files of all profiles by their paths in the site.
func (a *applying) profileFiles() map[string]*site.File {
	all := map[string]*site.File{}
	for i := range a.source.Profiles {
		for _, f := range a.source.Profiles[i].AllFiles() {
			all[site.Item("profiles", i)+"."+f.Path] = f.File
		}
	}
	return all
}

// openRegular refuses devices and pipes, which could not be read a second time.
func openRegular(name string) (*os.File, error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() || info.Size() == 0 {
		return nil, fmt.Errorf("%q is empty, or not a regular file", name)
	}
	return os.Open(name)
}

func measureImage(name string, img *site.Image) error {
	f, err := openRegular(name)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	// A checksum would have to cover the holes. Every raw disk gets a digest, so a copy without holes is no change.
	if raw := images.ExamineRaw(f); raw != nil {
		img.Digest, err = raw.Digest(f)
		return err
	}
	sum := sha256.New()
	_, err = io.Copy(sum, f)
	img.SHA256 = hex.EncodeToString(sum.Sum(nil))
	return err
}

func measureFile(name string, file *site.File) error {
	f, err := openRegular(name)
	if errors.Is(err, fs.ErrNotExist) && file.Digest != "" {
		return nil // the cluster may have it
	}
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	// A profile may serve a file that its machines decrypt, but not one of a repository that is still locked.
	start := make([]byte, 16)
	n, _ := f.ReadAt(start, 0) // the digest meets the same error
	if textfile.EncryptedWith(start[:n]) == textfile.GitCrypt {
		return fmt.Errorf("the file %q is still encrypted with git-crypt; unlock the repository first", file.File)
	}
	digest, size, err := images.FileDigest(f)
	if err != nil {
		return err
	}
	if file.Digest != "" && !strings.EqualFold(file.Digest, digest) {
		return fmt.Errorf("the file %q has the digest %s; update or remove the digest field", file.File, digest)
	}
	file.Digest, file.SizeBytes = digest, size
	return nil
}

// checkUploads refuses images that the node needs, and whose files are not here.
func (a *applying) checkUploads(needs []types.SiteNeed) (mistakes site.Mistakes) {
	for _, need := range needs {
		if need.Image == nil || need.File == "" {
			continue
		}
		f, err := imagecmd.OpenImage(a.source.Locate(need.Path, need.File))
		if err == nil {
			_ = f.Close()
			continue
		}
		text := fmt.Sprintf("the cluster has no matching copy of image %s, and %v; "+
			"set its url instead, or copy the image from another cluster with lpmos export --dir", need.Image.Name, err)
		mistakes = append(mistakes, site.Mistake{Place: a.source.PlaceOf(need.Path + ".file"), Text: strings.Map(cli.Harmless, text)})
	}
	return mistakes
}

// imageNameOf is empty for the file of a profile.
func imageNameOf(need types.SiteNeed) string {
	switch {
	case need.Catalog != nil:
		return need.Catalog.Name
	case need.Image != nil:
		return need.Image.Name
	}
	return ""
}

// bring imports an image, or uploads the file of a profile.
func (a *applying) bring(need types.SiteNeed) (err error) {
	ctx, name := a.cmd.Context(), imageNameOf(need)
	if name == "" {
		return a.uploadFile(need.Path)
	}
	_, _ = fmt.Fprintf(a.cmd.ErrOrStderr(), "importing image %s\n", name)
	if need.Image != nil {
		need.Image.Replace = need.Image.Replace || a.allowRisky // even an image that was imported after the check
		need.Image.AllowUnencrypted = a.allowUnencrypted
	}
	switch {
	case need.Catalog != nil:
		need.Catalog.Replace = need.Catalog.Replace || a.allowRisky
		need.Catalog.AllowUnencrypted = a.allowUnencrypted
		_, err = a.client.ImportFromCatalog(ctx, *need.Catalog)
	case need.Image.URL != "":
		_, err = a.client.FetchImage(ctx, *need.Image)
	default:
		err = a.uploadImage(need)
	}
	return err
}

func (a *applying) uploadImage(need types.SiteNeed) error {
	for i, img := range a.source.Images {
		if need.Path != site.Item("images", i) {
			continue
		}
		f, err := imagecmd.OpenImage(a.source.Locate(need.Path, img.File)) // never a path that the node has chosen
		if err != nil {
			return err
		}
		defer func() { _ = f.Close() }()
		_, err = imagecmd.Upload{Order: *need.Image, Progress: cli.Terminal(a.cmd.ErrOrStderr())}.Send(a.cmd.Context(), a.client, f)
		return err
	}
	return errors.New("the node requested an image that is not in the site configuration")
}

func (a *applying) uploadFile(path string) error {
	file := a.profileFiles()[path]
	if file == nil {
		return errors.New("the node requested a file that is not in the site configuration")
	}
	f, err := openRegular(a.source.Locate(path, file.File))
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	stored, err := a.client.UploadProfileFile(a.cmd.Context(), file.StoredName(), f)
	file.Digest, file.SizeBytes, file.Uploaded = stored.Digest, stored.SizeBytes, true
	return err
}
