//go:build !linux

package imagecmd

import (
	"context"
	"errors"
	"io"

	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// CheckPrepareHost is never reached, since --prepare is refused on this OS.
func CheckPrepareHost(context.Context, io.Writer, string, bool) error { return errors.ErrUnsupported }

// PrepareCopy is never reached either.
func PrepareCopy(context.Context, *client.Client, io.Writer, types.Image, string, []string) error {
	return errors.ErrUnsupported
}
