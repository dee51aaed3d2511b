package consensus

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"
)

// The first release forwards entries as frames over an upgraded connection. Without this
// file, nodes could not write through a leader of the other version during a rolling upgrade.
//
// A frame is a big-endian length of four bytes and the data. The answer to an entry is one byte of
// status, an index and a term of eight bytes each (hints, which may be zero), and a frame with the reason.
const framedProtocol = "lpmos-propose"

// framedStatus maps the byte of status to the HTTP status of appendForPeer.
var framedStatus = []int{http.StatusOK, http.StatusConflict, http.StatusInsufficientStorage, http.StatusGatewayTimeout}

const maxReason = 4 << 10

func appendFrame(to, data []byte) []byte {
	return append(binary.BigEndian.AppendUint32(to, uint32(len(data))), data...)
}

func readFrame(r io.Reader, limit uint32) ([]byte, error) {
	var size uint32
	if err := binary.Read(r, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	if size > limit {
		return nil, fmt.Errorf("the frame is %d bytes, which exceeds the limit of %d", size, limit)
	}
	var b bytes.Buffer // grows with what arrives, not with what was announced
	_, err := io.CopyN(&b, r, int64(size))
	return b.Bytes(), err
}

func (n *Node) forwardFramed(ctx context.Context, to string, entry []byte) error {
	req := &http.Request{Method: http.MethodPost, URL: &url.URL{Scheme: "http", Host: to, Path: "/propose"},
		Header: http.Header{"Connection": {"Upgrade"}, "Upgrade": {framedProtocol}}}
	resp, err := n.caller.Do(req.WithContext(ctx))
	if err != nil {
		return dialError{err}
	}
	defer resp.Body.Close()
	conn, upgraded := resp.Body.(io.ReadWriteCloser)
	if !upgraded {
		return dialError{errors.New(resp.Status)}
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if _, err := conn.Write(appendFrame(nil, entry)); err != nil {
		return err
	}
	var head [17]byte
	if _, err := io.ReadFull(conn, head[:]); err != nil || head[0] == 0 {
		return err
	}
	reason, _ := readFrame(conn, maxReason) // the status holds without it
	return &callError{framedStatus[min(int(head[0]), len(framedStatus)-1)], string(reason)}
}

func (n *Node) answerFramed(w http.ResponseWriter, r *http.Request) {
	conn, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	defer conn.Close()
	answer := []byte("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: " + framedProtocol + "\r\n\r\n")
	for conn.SetDeadline(time.Now().Add(callIdle)) == nil {
		if _, err := conn.Write(answer); err != nil {
			return
		}
		entry, err := readFrame(buffered, maxCall)
		if err != nil || !n.mayTalk(peerOf(r)) {
			return
		}
		status, reason := n.appendForPeer(peerOf(r), entry)
		if status == http.StatusPreconditionFailed { // frames have no status for a wrong clock
			status = http.StatusConflict
		}
		head := [17]byte{byte(slices.Index(framedStatus, status))}
		answer = appendFrame(head[:], []byte(reason[:min(len(reason), maxReason)]))
	}
}
