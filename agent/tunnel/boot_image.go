package tunnel

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/pin"
	"github.com/lpmos/lpmos/agent/wire"
)

// SendFile answers a wire.TakeoverAnswer.Fetch. It gets the file from the node that req pins, and writes it to the SSH
// session as an HTTP response. After an error, the session has to be closed.
func SendFile(ctx context.Context, session io.Writer, dial Dialer, req wire.TakeoverRequest, path string) error {
	name, isBootFile := strings.CutPrefix(path, wire.KexecPath)
	if !isBootFile || !fs.ValidPath(name) {
		return fmt.Errorf("the host requested %.80q, which is not part of the boot image", path)
	}
	if err := sendFile(ctx, session, dial, req, path); err != nil {
		return fmt.Errorf("send the boot image (%.80q): %w", name, err)
	}
	return nil
}

func sendFile(ctx context.Context, session io.Writer, dial Dialer, req wire.TakeoverRequest, path string) error {
	cluster, err := pin.Parse(req.Pin)
	if err != nil {
		return err
	}
	get, err := http.NewRequest(http.MethodGet, wire.RelayNode, nil)
	if err != nil {
		return err
	}
	get.URL.Path = path
	conn, err := dial(ctx)
	if err != nil {
		return err
	}
	node := newLink(conn)
	defer func() { _ = node.Close() }()
	defer context.AfterFunc(ctx, func() { _ = node.Close() })()
	trust := pin.NewVerifier(cluster, func() time.Time { return time.Unix(req.Time, 0) })
	secure := tls.Client(node, trust.Config())
	if err := get.Write(secure); err != nil {
		return err
	}
	resp, err := http.ReadResponse(bufio.NewReader(secure), get)
	if err != nil {
		return err
	}
	// Always chunked: the session stays open, so the file has to mark its own end.
	reply := http.Response{StatusCode: resp.StatusCode, ProtoMajor: 1, ProtoMinor: 1,
		ContentLength: -1, TransferEncoding: []string{"chunked"}, Body: io.NopCloser(resp.Body)}
	out := bufio.NewWriterSize(session, maxPayload)
	if err := reply.Write(out); err != nil {
		return err
	}
	return out.Flush()
}

// ReceiveFile reads what SendFile writes. Closing the body skips the rest of the file.
func ReceiveFile(session *bufio.Reader) (*http.Response, error) {
	for {
		next, err := session.Peek(1)
		if err != nil {
			return nil, err
		}
		if next[0] != '\n' { // a JSON decoder may have left the end of the request's line
			return http.ReadResponse(session, nil)
		}
		_, _ = session.Discard(1)
	}
}
