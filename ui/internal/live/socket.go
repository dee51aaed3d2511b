package live

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/coder/websocket"
	"golang.org/x/time/rate"

	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
	"github.com/lpmos/lpmos/ui/internal/strictjson"
)

const (
	maxIDs    = 2000     // tasks, machines or rows in one subscription
	maxFrame  = 32 << 10 // bytes of a frame from a viewer
	pingEvery = 20 * time.Second

	// A viewer that sends more than this is read more slowly. A page that scrolls stays well below it.
	readBytesPerSecond = 256 << 10
	minFrameCost       = 2 << 10
)

// ServeSocket is GET /ws: frames of JSON, one document each (RFC 6455).
func (h *Hub) ServeSocket(w http.ResponseWriter, r *http.Request) {
	if !auth.IsOwnOrigin(r) {
		types.NewProblem(http.StatusForbidden, "cross-site WebSocket connections are not allowed").WriteTo(w)
		return
	}
	since, err := sinceOf(r)
	if err != nil {
		types.NewProblem(http.StatusBadRequest, err.Error()).WriteTo(w)
		return
	}
	to := &feedSocket{socketLine: socketLine{timeout: h.limits.Write}, hub: h}
	v := h.newViewer(auth.CallerOf(r.Context()), to)
	if query := r.URL.Query(); query.Has("snapshot_tasks") {
		v.snapshotTasks = setOf(strings.Split(query.Get("snapshot_tasks"), ","))
		delete(v.snapshotTasks, "") // it would match every machine without a task
	}
	// The origin was compared above, exactly; the library's own check is by pattern.
	options := &websocket.AcceptOptions{InsecureSkipVerify: true}
	switch r.URL.Query().Get("view") {
	case "":
	case "list":
		v.list, v.wants.rows = true, map[string]bool{}
		options.CompressionMode = websocket.CompressionNoContextTakeover // so that viewers can share compressed frames
	default:
		types.NewProblem(http.StatusBadRequest, "view must be list, or omitted for full machine and task objects").WriteTo(w)
		return
	}
	ctx, cancel := context.WithCancelCause(h.ctx)
	defer cancel(nil)
	leave, ok := h.admit(w, r, v, cancel)
	if !ok {
		return
	}
	defer leave()
	if to.accept(w, r, options) != nil {
		return
	}
	conn := to.conn
	defer conn.CloseNow()
	conn.SetReadLimit(maxFrame)

	// Cancelling a read also closes the connection, so the reader runs until the close frame is sent.
	reading, stopReading := context.WithCancel(context.Background())
	defer stopReading()
	heard := make(chan struct{})
	go func() {
		defer close(heard)
		cancel(v.listen(reading, conn))
	}()
	go func() { cancel(to.keepAlive(ctx, pingEvery)) }()
	err = v.run(ctx, since)
	if cause := context.Cause(ctx); cause != nil {
		err = cause
	}
	if h.ctx.Err() == nil && !h.auth().StillValid(v.caller) { // catching up after an outage may end the feed first
		err = errSignedOut
	}
	code, reason := goodbye(err, h.ctx.Err() != nil)
	h.log.Debug("WebSocket client disconnected", slog.String("address", r.RemoteAddr), slog.Any("error", err))
	cancel(nil)
	_ = conn.Close(code, reason) // the viewer may be gone already
	stopReading()
	<-heard
}

// statusSignedOut makes the page show the sign-in form (codes from 4000 are for applications).
const statusSignedOut websocket.StatusCode = 4401

// goodbye is the close code for a reason (RFC 6455 section 7.4.1).
func goodbye(err error, closing bool) (websocket.StatusCode, string) {
	var bad *badFrame
	switch {
	case closing:
		return websocket.StatusGoingAway, "the node is stopping"
	case errors.Is(err, errSignedOut):
		return statusSignedOut, "sign in again"
	case errors.As(err, &bad):
		return websocket.StatusPolicyViolation, bad.reason
	default:
		return websocket.StatusTryAgainLater, "reconnect with the last index you have seen"
	}
}

// badFrame is a protocol error by the viewer.
type badFrame struct{ reason string }

func (e *badFrame) Error() string { return e.reason }

// listen reads what the viewer wants until it has gone.
func (v *viewer) listen(ctx context.Context, conn *websocket.Conn) error {
	pace := rate.NewLimiter(readBytesPerSecond, readBytesPerSecond)
	for {
		kind, frame, err := conn.Read(ctx)
		if err != nil {
			return err
		}
		if kind != websocket.MessageText {
			return &badFrame{"frames must be JSON text"}
		}
		if err := pace.WaitN(ctx, max(len(frame), minFrameCost)); err != nil {
			return err
		}
		if err := v.hear(frame); err != nil {
			return err
		}
	}
}

// hear takes one frame of the viewer. An error ends the connection.
func (v *viewer) hear(frame []byte) error {
	sub, err := parseSubscribe(frame)
	if err != nil {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	switch sub.Type {
	case "ping":
		v.reply(types.Frame{Type: types.FramePong, Time: v.hub.cfg.API.Now()})
	case "subscribe":
		if v.list && (sub.Tasks != nil || sub.Machines != nil) {
			v.reply(types.Frame{Type: types.FrameError, Time: v.hub.cfg.API.Now(), Text: "the list view includes every machine; to subscribe to specific tasks or machines, connect without view=list"})
			break
		}
		next := wants{tasks: setOf(sub.Tasks), machines: setOf(sub.Machines), rows: setOf(sub.Rows)}
		// A changed subscription needs a new snapshot.
		if !sameSet(v.wants.tasks, next.tasks) || !sameSet(v.wants.machines, next.machines) {
			v.again = true
		}
		if !sameSet(v.wants.rows, next.rows) {
			v.scrolled = true
		}
		v.wants = next
		v.poke()
		v.hub.auth().Used(v.caller) // scrolling counts as activity
	default:
		v.reply(types.Frame{Type: types.FrameError, Time: v.hub.cfg.API.Now(), Text: "the frame type must be subscribe or ping"})
	}
	return nil
}

// maxReplies bounds the answers that wait for a viewer that asks and does not read.
const maxReplies = 16

// reply answers the viewer. v.mu is held.
func (v *viewer) reply(f types.Frame) {
	if len(v.replies) < maxReplies {
		v.replies = append(v.replies, f)
	}
	v.poke()
}

// parseSubscribe parses a viewer's frame. Unknown fields are ignored, as a newer page may send more.
func parseSubscribe(frame []byte) (types.Subscribe, error) {
	var sub types.Subscribe
	if err := strictjson.Check(frame); err != nil {
		return sub, &badFrame{"the frame is not valid JSON"}
	}
	if err := json.Unmarshal(frame, &sub); err != nil {
		return sub, &badFrame{"the frame must be a JSON object with a type field"}
	}
	if len(sub.Tasks) > maxIDs || len(sub.Machines) > maxIDs || len(sub.Rows) > maxIDs {
		return sub, &badFrame{fmt.Sprintf("a subscription can list at most %d IDs", maxIDs)}
	}
	return sub, nil
}

func setOf(ids []string) map[string]bool {
	if ids == nil {
		return nil
	}
	out := make(map[string]bool, len(ids))
	for _, id := range ids {
		out[id] = true
	}
	return out
}

func sameSet(a, b map[string]bool) bool {
	return (a == nil) == (b == nil) && maps.Equal(a, b)
}

// sinceOf reads where to resume. The header wins, because an EventSource reconnects to its first URL.
func sinceOf(r *http.Request) (*uint64, error) {
	text := cmp.Or(r.Header.Get("Last-Event-ID"), r.URL.Query().Get("since"))
	if text == "" {
		return nil, nil
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return nil, errors.New("since must be a frame index, and Last-Event-ID must be an event ID")
	}
	return &n, nil
}
