package apitest

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
)

// encryptBackup fakes encryption: it writes the quoted passphrase, and then the data in base64.
func encryptBackup(w io.Writer, passphrase string) (io.WriteCloser, error) {
	_, err := fmt.Fprintf(w, "%q ", passphrase)
	return base64.NewEncoder(base64.StdEncoding, w), err
}

func supportBundle(context.Context) ([]byte, error) { return []byte(`{"version":"test"}`), nil }
