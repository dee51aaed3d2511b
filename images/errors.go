package images

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/lpmos/lpmos/images/internal/inspect"
)

// ErrNotFound means that no manifest or chunk of that digest is kept here.
var ErrNotFound = errors.New("not found")

// ErrNotYet means that a wanted image, or part of it, is not on this node and could not be fetched
// from another. The caller should retry.
var ErrNotYet = errors.New("not on this node yet")

// ErrCorrupt means that bytes do not match their digest: those of a file of the store, or those
// another node sent. A damaged chunk is fetched from other nodes; where there are none, importing
// the image again repairs it.
var ErrCorrupt = errors.New("stored data does not match its checksum")

// RefusedError says why a file was not accepted as a disk image. The store is
// as it was before.
type RefusedError = inspect.RefusedError

// refuse makes a RefusedError.
func refuse(format string, args ...any) error {
	return &RefusedError{Reason: fmt.Sprintf(format, args...)}
}

// binarySize formats a number of bytes for people.
func binarySize(n uint64) string {
	if n < 1<<30 {
		return fmt.Sprintf("%d MiB", n>>20)
	}
	return strconv.FormatFloat(float64(n*10>>30)/10, 'f', -1, 64) + " GiB"
}

// SpaceError says that an import or a copy would eat into the space kept free for
// the rest of the node, its log above all. All figures are bytes.
type SpaceError struct {
	Free    uint64 // free on the file system of the store
	Reserve uint64 // to be left free
	Need    uint64 // what is needed at least
}

func (e *SpaceError) Error() string {
	return fmt.Sprintf("not enough space for the image: %d MiB free, %d MiB reserved, at least %d MiB required; delete unused images",
		e.Free>>20, e.Reserve>>20, e.Need>>20)
}
