package live

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/coder/websocket"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// consoleSockets serves GET /api/v1/machines/{id}/console: frames of JSON to the viewer, keys from it.
type consoleSockets struct {
	*Hub
	places chan struct{} // one per open socket
}

// ConsoleHandler returns a handler of console sockets, with its own limit.
func (h *Hub) ConsoleHandler() http.Handler {
	return consoleSockets{h, make(chan struct{}, min(h.limits.Viewers, maxConsoleViewers))}
}

func (c consoleSockets) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !auth.IsOwnOrigin(r) {
		types.NewProblem(http.StatusForbidden, "cross-site WebSocket connections are not allowed").WriteTo(w)
		return
	}
	conn, err := websocket.Accept(w, r, &websocket.AcceptOptions{InsecureSkipVerify: true}) // the origin was compared above
	if err != nil {
		return // answered by Accept
	}
	defer conn.CloseNow()
	conn.SetReadLimit(types.MaxConsoleKeys)
	v := consoleViewer{c, auth.CallerOf(r.Context()), &socketLine{conn: conn, timeout: c.limits.Write}}

	code := websocket.StatusNormalClosure
	if err := v.run(r); err != nil {
		code, _ = goodbye(err, c.ctx.Err() != nil)
		// In a frame, because a browser does not tell its page why a socket was refused.
		_ = v.send(c.ctx, types.ConsoleFrame{Error: err.Error()})
	}
	_ = conn.Close(code, "") // the viewer may be gone already
}

// consoleViewer is one open socket.
type consoleViewer struct {
	consoleSockets
	caller auth.Caller
	line   *socketLine
}

func (v consoleViewer) run(r *http.Request) error {
	select {
	case v.places <- struct{}{}:
		defer func() { <-v.places }()
	default:
		return fmt.Errorf("this node is at its limit of %d open consoles; close a console and try again", cap(v.places))
	}
	if v.cfg.Consoles == nil {
		return errors.New("consoles are not available on this node")
	}
	id, err := v.api.MachineID(r.PathValue("id"))
	if err != nil {
		return err
	}
	query := r.URL.Query()
	req := types.ConsoleRequest{MachineID: id, Agent: query.Get("agent") == "true", Dump: query.Get("dump") == "true"}
	consoles, err := v.api.OpenConsole(r.Context(), req, v.cfg.Consoles)
	if err != nil {
		return err
	}

	ctx, cancel := context.WithCancelCause(v.ctx)
	defer cancel(nil)
	go func() { cancel(v.forwardKeys(ctx, consoles, req)) }()
	go func() { cancel(v.line.keepAlive(ctx, pingEvery)) }()
	go func() { cancel(v.whileAllowed(ctx, id)) }()
	err = consoles.Watch(ctx, req, func(f types.ConsoleFrame) error { return v.send(ctx, f) })
	return cmp.Or(context.Cause(ctx), err)
}

func (v consoleViewer) send(ctx context.Context, f types.ConsoleFrame) error {
	frame, err := json.Marshal(f)
	if err = cmp.Or(err, context.Cause(ctx)); err != nil {
		return err
	}
	// A frame that has begun is finished, or the one that says why the socket closes could not follow.
	return v.line.stream(context.WithoutCancel(ctx), func(w *bufio.Writer) error {
		_, err := w.Write(frame)
		return err
	})
}

// forwardKeys returns when the socket is closed.
func (v consoleViewer) forwardKeys(ctx context.Context, consoles api.Consoles, req types.ConsoleRequest) error {
	for {
		_, keys, err := v.line.conn.Read(context.WithoutCancel(ctx)) // cancelling would close without a close frame
		if err != nil {
			return err
		}
		if err := v.checkAllowed(ctx, req.MachineID); err != nil {
			return err
		}
		if req.Agent || req.Dump {
			continue
		}
		v.auth().Used(v.caller)
		if err := consoles.Type(ctx, req.MachineID, keys); err != nil {
			if err := v.send(ctx, types.ConsoleFrame{Error: "failed to send keystrokes: " + err.Error()}); err != nil {
				return err
			}
		}
	}
}

func (v consoleViewer) whileAllowed(ctx context.Context, machineID string) error {
	for plain.Sleep(ctx, v.limits.Slow) == nil {
		if err := v.checkAllowed(ctx, machineID); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// checkAllowed ends a console with its viewer's session, and with their hold on the machine.
func (v consoleViewer) checkAllowed(ctx context.Context, machineID string) error {
	if !v.auth().StillValid(v.caller) {
		return errSignedOut
	}
	return v.api.CheckUse(auth.With(ctx, v.caller), machineID)
}
