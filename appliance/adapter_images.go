package appliance

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/netip"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/internal/imagesync"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/images/efi"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/types"
)

// schedulerAdapter gives agents the image store's chunk scheduler.
type schedulerAdapter struct{ *images.Scheduler }

func (s schedulerAdapter) Next(ctx context.Context, base string, from netip.Addr, req wire.NextRequest) (wire.NextResponse, error) {
	res, err := s.Scheduler.Next(ctx, base, from, req)
	return res, chunkError(err)
}

// chunkError turns errors that must end an install into refusals. Others, such as an image that has
// not arrived yet or a temporary read error, pass unchanged, and the agent retries.
func chunkError(err error) error {
	var code fleet.Code
	switch {
	case errors.Is(err, images.ErrBadRequest):
		code = fleet.Invalid
	case errors.Is(err, images.ErrNotFound):
		code = fleet.NotFound
	case errors.Is(err, images.ErrSourceExhausted), errors.Is(err, images.ErrCorrupt):
		code = fleet.Precondition
	default:
		return err
	}
	return &fleet.Error{Code: code, Message: err.Error()}
}

// imageAdapter is the image store as the API sees it.
type imageAdapter struct {
	store   *images.Store
	fetcher *images.Fetcher
}

func (i imageAdapter) Import(ctx context.Context, r io.Reader, o api.ImportOptions) (api.ImportedImage, error) {
	opts := images.ImportOptions{SHA256: o.SHA256, SHA512: o.SHA512, FileBytes: o.FileBytes}
	if o.Progress != nil {
		opts.Progress = func(p images.ImportProgress) { o.Progress(p.FileRead, p.FileBytes) }
	}
	_, digest, err := i.store.Import(ctx, r, opts)
	if err != nil {
		return api.ImportedImage{}, imageError(err)
	}
	return describeStored(i.store, digest)
}

// describeStored returns what the record of a stored image needs.
func describeStored(store *images.Store, digest string) (api.ImportedImage, error) {
	m, err := store.Manifest(digest)
	if err != nil {
		return api.ImportedImage{}, err
	}
	info, err := store.Info(digest)
	if err != nil {
		return api.ImportedImage{}, err
	}
	facts, arch, err := imagesync.ImageFacts(store, digest)
	if err != nil {
		return api.ImportedImage{}, err
	}
	return api.ImportedImage{Digest: digest, SizeBytes: m.SizeBytes, StoredBytes: info.StoredBytes, SectorBytes: m.SectorBytes, Arch: arch, Facts: &facts}, nil
}

func (i imageAdapter) ImportFile(ctx context.Context, r io.Reader, o api.ImportOptions) (string, uint64, error) {
	digest, size, err := i.store.ImportFile(ctx, r, images.ImportOptions{FileBytes: o.FileBytes, MaxBytes: o.MaxBytes})
	return digest, size, imageError(err)
}

func (i imageAdapter) SignedBy(ctx context.Context, digest string, size uint64, arch string) []string {
	f, err := i.store.OpenFile(ctx, digest)
	if err != nil {
		return nil
	}
	program, err := efi.Read(f, int64(size))
	if err != nil || arch != "" && arch != program.Arch {
		return nil
	}
	return program.SignedBy
}

func (i imageAdapter) ArchOf(ctx context.Context, file fleet.ProfileFile) string {
	return imagesync.ArchOf(ctx, i.store, file)
}

func (i imageAdapter) Fetch(ctx context.Context, url string, o api.ImportOptions) (api.ImportedImage, error) {
	fetcher := i.fetcher.Retrying(o.OnRetry)
	if o.Sums != "" {
		digest, err := fetcher.StatedSum(ctx, url, o.Sums)
		if err != nil {
			return api.ImportedImage{}, err
		}
		if o.SHA256 = digest; len(digest) > 64 {
			o.SHA256, o.SHA512 = "", digest
		}
	}
	fetch := fetcher.Fetch
	if o.SHA256 != "" || o.SHA512 != "" {
		fetch = fetcher.FetchKnown
	}
	body, size, err := fetch(ctx, url, images.DefaultMaxBytes)
	if err != nil {
		return api.ImportedImage{}, imageError(err)
	}
	defer body.Close()
	o.FileBytes = size
	return i.Import(ctx, body, o)
}

func (i imageAdapter) Delete(digest string) error {
	if err := i.store.Delete(digest); err != nil && !errors.Is(err, images.ErrNotFound) {
		return err
	}
	return nil
}

// imageError turns the store's refusals into errors that the API shows to users.
func imageError(err error) error {
	var refused *images.RefusedError
	var full *images.SpaceError
	switch {
	case errors.As(err, &refused):
		return &fleet.Error{Code: fleet.Invalid, Message: err.Error()}
	case errors.As(err, &full):
		return types.NewProblem(http.StatusInsufficientStorage, err.Error())
	}
	return err
}
