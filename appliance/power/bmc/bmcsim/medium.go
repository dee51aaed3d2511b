package bmcsim

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"
)

// medium is an ISO on a web server. Like a real BMC, the simulator keeps no copy, and requests each range when the
// machine reads it.
type medium struct {
	url, etag string
	size      int64
}

// A piece and the pause after it make about a megabyte a second.
const (
	pieceBytes = 128 << 10
	piecePause = 125 * time.Millisecond
)

// mediaClient uses no proxy.
func mediaClient() *http.Client {
	return &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
}

func mount(url string) (medium, error) {
	resp, err := mediaClient().Head(url)
	if err != nil {
		return medium{}, err
	}
	_ = resp.Body.Close()
	if resp.StatusCode != http.StatusOK || resp.Header.Get("Accept-Ranges") != "bytes" {
		return medium{}, errors.New("file not found, or the server does not support range requests")
	}
	return medium{url, resp.Header.Get("ETag"), resp.ContentLength}, nil
}

// ReadAt fails if the file has changed since it was mounted.
func (m medium) ReadAt(p []byte, at int64) (n int, err error) {
	for piece := range slices.Chunk(p, pieceBytes) {
		if err := m.readPiece(piece, at+int64(n)); err != nil {
			return n, err
		}
		n += len(piece)
		time.Sleep(piecePause * time.Duration(len(piece)) / pieceBytes)
	}
	return n, nil
}

func (m medium) readPiece(piece []byte, at int64) error {
	req, err := http.NewRequest(http.MethodGet, m.url, nil)
	if err != nil {
		return err
	}
	req.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", at, at+int64(len(piece))-1))
	resp, err := mediaClient().Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusPartialContent || resp.Header.Get("ETag") != m.etag {
		return fmt.Errorf("the ISO changed or is no longer available (%s)", resp.Status)
	}
	_, err = io.ReadFull(resp.Body, piece)
	return err
}
