package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"syscall"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/auth"
)

func (s *Server) imageRoutes() {
	route(s, http.MethodGet, "/images", 200, auth.Viewer, "List images", s.listImages)
	route(s, http.MethodDelete, "/images/{name}", 204, auth.Admin, "Delete an image", s.deleteImage)
	route(s, http.MethodGet, "/images/{name}/fits", 200, auth.Viewer, "Check which machines an image will boot on", s.imageFits)
	s.imageDataRoutes()
	s.unregisteredImageRoutes()

	reg := s.api.OpenAPI().Components.Schemas
	text := &huma.Schema{Type: huma.TypeString}
	op := huma.Operation{
		OperationID: "post-images", Method: http.MethodPost, Path: "/api/v1/images", Tags: []string{"images"}, DefaultStatus: 201,
		Summary: "Import an image",
		Description: "Send either the image file as the body, with its name in the query string, or JSON with a download URL. " +
			"If a different image has the name, the import fails with status 409 unless replace is true.",
		Parameters: []*huma.Param{
			{Name: "name", In: "query", Schema: text}, {Name: "os_type", In: "query", Schema: text},
			{Name: "os_version", In: "query", Schema: text}, {Name: "sha256", In: "query", Schema: text}, {Name: "sha512", In: "query", Schema: text},
			{Name: "digest", In: "query", Schema: text},
			{Name: "replace", In: "query", Schema: &huma.Schema{Type: huma.TypeBoolean}},
			{Name: "allow_unencrypted", In: "query", Schema: &huma.Schema{Type: huma.TypeBoolean}},
		},
		RequestBody: &huma.RequestBody{Required: true, Content: map[string]*huma.MediaType{
			"application/octet-stream": {Schema: &huma.Schema{Type: huma.TypeString, Format: "binary"}},
			"application/json":         {Schema: reg.Schema(orderType, true, "ImageOrder")},
		}},
	}
	upload(s, &op, s.importImage)
}

func (s *Server) listImages(context.Context, *struct{}) (*struct{ Body types.ImageList }, error) {
	list := types.ImageList{Images: []types.Image{}}
	p := s.Picture()
	use, copies := p.ImageUse(), s.copies()
	for _, img := range p.Images {
		v := view.Image(img, use[img.Name])
		v.Copies = copies.OfImage(img.Name, img.Digest)
		for _, m := range p.Machines {
			if runsOlderBuild(m, img) {
				v.OlderBuilds++
			}
		}
		list.Images = append(list.Images, v)
	}
	return &struct{ Body types.ImageList }{list}, nil
}

type imageName struct {
	Name string `path:"name" maxLength:"64"`
}

func (s *Server) deleteImage(ctx context.Context, in *imageName) (*nothing, error) {
	var digest string
	var refused error
	s.cfg.Cluster.View(func(st *fleet.State) {
		if img := st.Image(in.Name); img != nil {
			digest = img.Digest
		}
		refused = checkImageDeletion(st, in.Name)
	})
	if refused != nil {
		return nil, refused
	}
	if _, err := s.proposeIf(ctx, fleet.DeleteImage{Name: in.Name}); err != nil {
		return nil, err
	}
	return nil, s.release(digest)
}

// isReferenced reports whether an image, a profile or an open task refers to stored data.
func (s *Server) isReferenced(digest string) (used bool) {
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, img := range st.Images() {
			used = used || img.Digest == digest
		}
		for _, p := range st.MadeProfiles() {
			for _, f := range p.AllFiles() {
				used = used || f.Digest == digest
			}
		}
		for _, t := range st.CurrentTasks() {
			used = used || t.Open() && t.Plan != nil && t.Plan.Image.Digest == digest
		}
	})
	return used
}

// release deletes the bytes of an image that nothing refers to any more.
func (s *Server) release(digest string) error {
	if digest == "" || s.isReferenced(digest) {
		return nil
	}
	if err := s.cfg.Images.Delete(digest); err != nil {
		return fmt.Errorf("failed to delete data for image %s: %w", digest, err)
	}
	return nil
}

// importImage stores an image from the request body or a URL and registers it. A refused image leaves
// nothing behind.
func (s *Server) importImage(w http.ResponseWriter, r *http.Request) (*types.Image, error) {
	order, upload, err := imageOrder(w, r)
	if err != nil {
		return nil, err
	}
	rc := http.NewResponseController(w)
	// The server's timeouts suit small requests; an upload may take any time as long as data arrives. A
	// writer without deadlines returns an error that does not matter.
	_ = rc.SetWriteDeadline(time.Time{})
	report := s.importReport(order.Name)
	opts := ImportOptions{SHA256: order.SHA256, SHA512: order.SHA512, Sums: order.Sums, Progress: report.progress, OnRetry: report.retry}
	var got ImportedImage
	source := "upload"
	if upload != nil {
		opts.FileBytes = uint64(max(r.ContentLength, 0))
		got, err = s.cfg.Images.Import(r.Context(), idleReader{upload, rc}, opts)
	} else {
		source = sourceOf(order.URL)
		got, err = s.cfg.Images.Fetch(r.Context(), order.URL, opts)
	}
	if err == nil {
		err = s.checkPinned(order, got)
	}
	if err != nil {
		report.end(err)
		return nil, importProblem(err)
	}
	img, err := s.registerImported(r.Context(), imageOfOrder(&order, got, source), order)
	report.end(err)
	return img, err
}

// checkPinned refuses and releases an image that has another digest than was asked for.
func (s *Server) checkPinned(o types.ImageOrder, got ImportedImage) error {
	if o.Digest == "" || o.Digest == got.Digest {
		return nil
	}
	err := fieldProblem("digest", fmt.Sprintf("image %s was not imported: its digest is %s, not %s; "+
		"if the source changed intentionally, specify the new digest", o.Name, got.Digest, o.Digest))
	return errors.Join(err, s.release(got.Digest))
}

// imageOfOrder is the record of what was imported for an order.
func imageOfOrder(o *types.ImageOrder, got ImportedImage, source string) fleet.Image {
	return fleet.Image{Name: o.Name, OSType: o.OSType, OSVersion: o.OSVersion, Source: source, Checksum: cmp.Or(o.SHA256, o.SHA512),
		Digest: got.Digest, SizeBytes: got.SizeBytes, Stored: got.StoredBytes, Sector: got.SectorBytes, Arch: got.Arch, Facts: got.Facts}
}

// checkReplacement refuses to give an image's name to other contents unasked: the old data may have no other copy.
// old may be nil.
func checkReplacement(old *fleet.Image, digest string, replace bool) error {
	if old == nil || old.Digest == digest || replace {
		return nil
	}
	return types.NewProblem(http.StatusConflict, "image "+old.Name+" already exists with different contents; "+
		"choose another name, or use --replace to overwrite it")
}

// registerImported is register for data that was just imported, which it releases if the image is refused.
func (s *Server) registerImported(ctx context.Context, img fleet.Image, order types.ImageOrder) (*types.Image, error) {
	registered, err := s.register(ctx, img, order)
	if err != nil && !errors.Is(err, consensus.ErrUncertain) { // an uncertain command may still commit
		return nil, errors.Join(err, s.release(img.Digest))
	}
	return registered, err
}

// register gives stored data a name, and releases the image that had the name.
func (s *Server) register(ctx context.Context, img fleet.Image, order types.ImageOrder) (*types.Image, error) {
	// An import can take hours, and the caller may have lost access since it began.
	if !s.auth.StillValid(auth.CallerOf(ctx)) {
		return nil, types.NewProblem(http.StatusUnauthorized, "your session or token is no longer valid; the image was not saved")
	}
	var old *fleet.Image
	command, replace := fleet.PutImage{Image: img}, order.Replace || hasPrecondition(ctx)
	result, err := s.proposeChecked(ctx, command, func() (_ fleet.Body, refused error) {
		s.cfg.Cluster.View(func(st *fleet.State) {
			old = st.Image(img.Name)
			refused = cmp.Or(checkReplacement(old, img.Digest, replace), checkImageEncryption(st, img, order.AllowUnencrypted))
		})
		return command, refused
	})
	if err != nil {
		return nil, err
	}
	if old != nil && old.Digest != img.Digest {
		if err := s.release(old.Digest); err != nil {
			return nil, err
		}
	}
	put, ok := result.(*fleet.Image)
	if !ok {
		return nil, fmt.Errorf("failed to import image %s: unexpected result type %T", img.Name, result)
	}
	return new(s.imageWithCopies(put)), nil
}

func (s *Server) imageWithCopies(img *fleet.Image) types.Image {
	v := view.Image(img, s.Picture().ImageUse()[img.Name])
	v.Copies = s.copies().OfImage(img.Name, img.Digest)
	return v
}

// storedImage returns nil if no image has the name.
func (s *Server) storedImage(name string) (img *fleet.Image) {
	s.cfg.Cluster.View(func(st *fleet.State) { img = st.Image(name) })
	return img
}

// sourceOf is an image's origin without the user, password and query of the URL, which may be secrets.
func sourceOf(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return "url"
	}
	return (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path, RawPath: u.RawPath}).String()
}

// importProblem describes a failed import, which is nearly always the image's fault.
func importProblem(err error) error {
	var p *types.Problem
	var refused *fleet.Error
	var tooLarge *http.MaxBytesError
	switch {
	case errors.As(err, &p), errors.As(err, &refused), errors.Is(err, context.Canceled):
		return err
	case errors.Is(err, syscall.ENOSPC), errors.As(err, &tooLarge):
		return types.NewProblem(http.StatusInsufficientStorage, err.Error())
	}
	return types.NewProblem(http.StatusBadRequest, err.Error())
}

// idleReader reads a body of any duration, but fails after a minute without data.
type idleReader struct {
	io.Reader
	rc *http.ResponseController
}

func (p idleReader) Read(b []byte) (int, error) {
	// A connection without deadlines has no timeout.
	_ = p.rc.SetReadDeadline(time.Now().Add(time.Minute))
	n, err := p.Reader.Read(b)
	if err == io.EOF {
		// The body is complete, and processing may take more than a minute. Go's server keeps reading to
		// detect a disconnect, and would take an expired deadline for one.
		_ = p.rc.SetReadDeadline(time.Time{})
	}
	return n, err
}
