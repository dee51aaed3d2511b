package api

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/site"
)

// siteImage gives an image that was uploaded the file that lpmos export --dir writes.
func (s *Server) siteImage(img *fleet.Image) *site.Image {
	if img == nil {
		return nil
	}
	out := &site.Image{Name: img.Name, Digest: img.Digest}
	derived := types.ImageOrder{Name: img.Name}
	_ = completeOrder(&derived) // the name was valid when it was stored
	switch {
	case img.Origin != nil:
		out.Catalog, out.Build = img.Origin.Entry, img.Origin.Build
		_, derived, _ = s.catalogOrder(types.CatalogOrder{Entry: out.Catalog, Name: img.Name}) // an entry that is gone derives nothing
	case strings.Contains(img.Source, "://"):
		out.URL = img.Source
		out.SHA256, out.SHA512 = checksumsOf(img)
	default:
		out.File = path.Join(site.FilesFolder, imageKind.key, img.Name+".img")
	}
	if img.OSType != derived.OSType || img.OSVersion != derived.OSVersion {
		out.OSType, out.OSVersion = img.OSType, img.OSVersion
	}
	return out
}

func checksumsOf(img *fleet.Image) (sha256, sha512 string) {
	const sha256Digits = 64
	if len(img.Checksum) == sha256Digits {
		return img.Checksum, ""
	}
	return "", img.Checksum
}

func (p *sitePlan) putImages() {
	for i, want := range p.want.Images {
		p.putImage(site.Item(imageKind.key, i), want)
	}
}

func (p *sitePlan) putImage(path string, want site.Image) {
	old := p.before.Image(want.Name)
	was := p.server.siteImage(old)
	if was != nil && *was == want {
		return
	}
	need, order, err := p.server.orderFor(want, old != nil)
	if p.failed(path, err) {
		p.pretendImage(want, order) // or every preset that names it would be a mistake, too
		return
	}
	if old != nil && orderIsMetBy(order, old, want) {
		p.describeImage(path, old, order, want.File != "")
		return
	}
	if want.Catalog+want.URL+want.File == "" {
		p.refuse(path, "image %s is not in the cluster and has no source; specify catalog, url or file", want.Name)
	}
	need.Path = path
	p.report.Needs = append(p.report.Needs, need)
	p.pretendImage(want, order)
	is := p.server.siteImage(p.trial.state.Image(want.Name))
	is.Digest = cmp.Or(order.Digest, "(known after the import)")
	cautions := p.plannedWithImage(old)
	if old != nil {
		cautions = append(cautions, "replaces the image, and deletes its current data")
	}
	if old != nil && wire.AsksForEncryption(old.Facts) {
		cautions = append(cautions, "the current image encrypts the OS disk; replacing it with one that does not requires --allow-unencrypted")
	}
	noteChange(p, imageKind, path, want.Name, was, is, cautions...)
}

// orderFor checks an image of a site as its import would.
func (s *Server) orderFor(want site.Image, replace bool) (need types.SiteNeed, order types.ImageOrder, err error) {
	sources := slices.DeleteFunc([]string{want.Catalog, want.URL, want.File}, func(source string) bool { return source == "" })
	switch {
	case len(sources) > 1:
		return need, order, fieldProblem("", "specify only one of catalog, url or file")
	case want.Catalog == "" && want.Build != "":
		return need, order, fieldProblem("build", "build only applies to catalog images")
	case want.Catalog != "" && want.SHA256+want.SHA512 != "":
		return need, order, fieldProblem("catalog", "catalog images get their checksum automatically; use build and digest to pin the image")
	case want.SHA256 != "" && want.SHA512 != "":
		return need, order, fieldProblem("sha512", "specify either sha256 or sha512, not both")
	case want.Catalog != "":
		need.Catalog = &types.CatalogOrder{Entry: want.Catalog, Name: want.Name, OSType: want.OSType, OSVersion: want.OSVersion,
			Build: want.Build, Digest: strings.ToLower(want.Digest), Replace: replace}
		_, order, err = s.catalogOrder(*need.Catalog)
		return need, order, err
	}
	order = types.ImageOrder{Name: want.Name, OSType: want.OSType, OSVersion: want.OSVersion, URL: want.URL, SHA256: want.SHA256, SHA512: want.SHA512, Digest: want.Digest}
	order.Replace = replace
	err = completeOrder(&order)
	if err == nil && want.URL != "" {
		err = checkImageSource(&order)
	}
	return types.SiteNeed{File: want.File, Image: &order}, order, err
}

// orderIsMetBy reports whether the cluster has the bytes that are asked for. What the site does not pin is
// not fetched again.
func orderIsMetBy(o types.ImageOrder, img *fleet.Image, want site.Image) bool {
	checksum := cmp.Or(o.SHA256, o.SHA512)
	switch {
	case o.Digest != "" && o.Digest != img.Digest, checksum != "" && checksum != img.Checksum:
		return false
	case want.Catalog != "":
		return img.Origin != nil && img.Origin.Entry == want.Catalog && (want.Build == "" || want.Build == img.Origin.Build)
	case o.Digest != "" || checksum != "" || o.URL == "":
		return true
	}
	return sourceOf(o.URL) == img.Source
}

// describeImage changes what is recorded about an image whose bytes stay.
func (p *sitePlan) describeImage(path string, old *fleet.Image, order types.ImageOrder, isUpload bool) {
	img := *old
	img.OSType, img.OSVersion = order.OSType, order.OSVersion
	if order.URL != "" {
		img.Source, img.Origin, img.Checksum = sourceOf(order.URL), nil, cmp.Or(order.SHA256, order.SHA512)
	}
	if isUpload {
		img.Source, img.Origin = "upload", nil
	}
	was, is := p.server.siteImage(old), p.server.siteImage(&img)
	if *was != *is && !p.failed(path, p.propose(fleet.PutImage{Image: img})) {
		noteChange(p, imageKind, path, img.Name, was, is)
	}
}

// pretendImage stands in for an import, so that the rest of the site can name the image. A site that
// needs one is never committed.
func (p *sitePlan) pretendImage(want site.Image, order types.ImageOrder) {
	order.Name = want.Name
	img := imageOfOrder(&order, ImportedImage{Digest: cmp.Or(order.Digest, strings.Repeat("0", 64)), SizeBytes: 1}, "upload")
	if want.URL != "" {
		img.Source = sourceOf(want.URL)
	}
	if want.Catalog != "" {
		img.Origin = &fleet.ImageOrigin{Entry: want.Catalog, Build: want.Build}
	}
	_ = p.propose(fleet.PutImage{Image: img}) // a wrong name or digest has been noted
}

// isPretended reports whether nothing is known yet about an image's contents.
func (p rehearsal) isPretended(name string) bool {
	img := p.trial.state.Image(name)
	return img != nil && img.SizeBytes == 1
}

// plannedWithImage says what replacing an image, which may be nil, means for open tasks.
func (p *sitePlan) plannedWithImage(img *fleet.Image) []string {
	var tasks []string
	for _, t := range p.before.CurrentTasks() {
		if img != nil && t.Open() && t.Spec.ImageName() == img.Name {
			tasks = append(tasks, t.ID)
		}
	}
	if len(tasks) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("these open tasks use the image being replaced, and existing approvals do not cover the new image: %s", someOf(tasks))}
}

func (p *sitePlan) pruneImages() {
	others := unlisted(p.before.Images(), func(img *fleet.Image) string { return img.Name }, p.want.Images, func(img site.Image) string { return img.Name })
	p.pruneKind(imageKind, p.want.Images != nil, others, func(i int) removal {
		return removal{inUse: p.useOfImage(others[i]), remove: func() error {
			_, err := p.server.deleteImage(p.ctx, &imageName{others[i]})
			return err
		}}
	})
}
