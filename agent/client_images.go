package agent

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/share"
	"github.com/lpmos/lpmos/agent/wire"
)

// Manifest fetches the manifest of an image.
func (c *client) Manifest(ctx context.Context, digest string) (m wire.Manifest, err error) {
	err = c.image(ctx, query{method: "GET", path: "/manifest/" + url.PathEscape(digest), into: &m, limit: requestTime})
	return m, wrap("fetch manifest", err)
}

// Drivers fetches a set of drivers from whichever node has the boot image that this agent came from.
func (c *client) Drivers(ctx context.Context, sha256 string) (packed []byte, err error) {
	const limit = 5 * time.Minute // a rack may be fetching images on the same link
	err = c.image(ctx, query{method: "GET", path: wire.DriverPath + sha256, into: &packed, limit: limit})
	if errors.As(err, new(*wire.TaskError)) {
		return nil, errors.New("the boot image that this machine is running was not found on any node")
	}
	return packed, wrap("fetch drivers", err)
}

// Next asks what to fetch next and from where.
func (c *client) Next(ctx context.Context, req wire.NextRequest) (resp wire.NextResponse, err error) {
	err = c.image(ctx, nextQuery(req, &resp))
	return resp, wrap("request the next chunks", err)
}

func nextQuery(req wire.NextRequest, resp *wire.NextResponse) query {
	return query{method: "POST", path: "/api/v1/agent/next", body: req, into: resp, limit: requestTime}
}

// image is withSession for image data: what one node lacks or has found damaged, another may have.
func (c *client) image(ctx context.Context, q query) error {
	for asked := 1; ; asked++ {
		node := c.base()
		err := c.withSession(ctx, q)
		failed := imageFailure(err)
		if failed == err || asked >= c.nodes.count() {
			return failed
		}
		c.cfg.Console.Printf("%v; trying another node", err)
		c.nodes.turn(node)
	}
}

// imageFailure fails the install when the node says that an image or chunk is unavailable:
// retrying would never end.
func imageFailure(err error) error {
	var r *refusal
	if errors.As(err, &r) && (r.status == 400 || r.status == 404 || r.status == 412) {
		return &wire.TaskError{Code: wire.CodeImageError, Message: "the node cannot provide the image: " + r.Error()}
	}
	return err
}

// Fetch opens one chunk, once: the installer asks Next again when it fails. A path without a host
// is one of the node's own. Chunks are content-addressed and come without TLS, which would use all
// the CPU of a slow machine.
func (c *client) Fetch(ctx context.Context, where string) (share.Body, error) {
	if strings.HasPrefix(where, "/") {
		where = wire.PlainURL(c.base()) + where
	}
	if c.nodes.away(where) {
		// The next request is answered by another node, which names itself.
		return share.Body{}, errors.New("the node is not responding")
	}
	resp, err := c.http.Do(ctx, nil, "GET", where, nil)
	if err != nil {
		c.record(ctx, c.nodes.of(where), err)
		return share.Body{}, err
	}
	if resp.StatusCode != 200 {
		_ = resp.Body.Close()
		if resp.StatusCode == 404 {
			return share.Body{}, fmt.Errorf("HTTP 404: %w", share.ErrGone)
		}
		return share.Body{}, fmt.Errorf("HTTP %d", resp.StatusCode)
	}
	pieces, _ := base64.StdEncoding.DecodeString(resp.Header.Get(wire.HeaderPieces)) // checked by their sum
	body := &chunkBody{ReadCloser: resp.Body, failed: func(err error) { c.record(ctx, c.nodes.of(where), err) }}
	return share.Body{ReadCloser: body, Size: int(resp.ContentLength), Pieces: pieces}, nil
}

// chunkBody notices that the node stops responding in the middle of a chunk.
type chunkBody struct {
	io.ReadCloser
	failed func(error)
}

func (b *chunkBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		b.failed(err)
	}
	return n, err
}
