package appliance

import (
	"context"

	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/types"
)

// unregisteredAdapter gives the API the store's unregistered images.
type unregisteredAdapter struct{ store *images.Store }

func (a unregisteredAdapter) List() (list []types.UnregisteredImage) {
	for _, u := range a.store.Unregistered() {
		list = append(list, types.UnregisteredImage{Digest: u.Digest, FormerName: u.FormerName, SizeBytes: u.SizeBytes,
			StoredBytes: u.StoredBytes, StoredAt: u.StoredAt, Incomplete: u.Missing > 0})
	}
	return list
}

func (a unregisteredAdapter) Inspect(ctx context.Context, digest string) (api.ImportedImage, error) {
	if err := a.store.CheckDisk(ctx, digest); err != nil {
		return api.ImportedImage{}, err
	}
	return describeStored(a.store, digest)
}

func (a unregisteredAdapter) Delete(digest string) error { return a.store.DeleteUnregistered(digest) }
