package ui

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/types"
)

// echo is a console that prints its machine's ID, and then what is typed.
type echo chan string

func (e echo) Watch(ctx context.Context, req types.ConsoleRequest, send func(types.ConsoleFrame) error) error {
	for output := req.MachineID; send(types.ConsoleFrame{Output: output}) == nil; {
		select {
		case output = <-e:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

func (e echo) Type(_ context.Context, _ string, keys []byte) error {
	e <- string(keys)
	return nil
}

func TestConsoleSocket(t *testing.T) {
	t.Parallel()
	h := newHouse(t, func(c *Config) { c.Consoles, c.Limits = make(echo, 1), Limits{Viewers: 1, Slow: 10 * time.Millisecond} })
	srv := httptest.NewServer(h)
	t.Cleanup(srv.Close)
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	dial := func(machine, cookie, origin string, want int) *websocket.Conn {
		t.Helper()
		conn, res, err := websocket.Dial(ctx, srv.URL+"/api/v1/machines/"+machine+"/console", &websocket.DialOptions{HTTPHeader: http.Header{"Cookie": {cookie}, "Origin": {origin}}})
		if res == nil || res.StatusCode != want {
			t.Fatalf("want status %d: %v", want, err)
		}
		if conn != nil {
			t.Cleanup(func() { conn.CloseNow() })
		}
		return conn
	}
	expect := func(conn *websocket.Conn, want string) {
		t.Helper()
		var f types.ConsoleFrame
		if err := wsjson.Read(ctx, conn, &f); err != nil || !strings.Contains(f.Output+f.Error, want) {
			t.Fatalf("got %+v (%v), want %q", f, err, want)
		}
	}

	otto := h.session("otto")
	dial("m-03", "", srv.URL, 401)
	dial("m-03", h.session("vera"), srv.URL, 403)
	dial("m-03", otto, "https://other.example", 403)
	expect(dial("nobody", otto, srv.URL, 101), "machine nobody not found")

	conn := dial("m-03", otto, srv.URL, 101)
	expect(conn, "m-03")
	expect(dial("m-03", otto, srv.URL, 101), "close a console")
	if err := conn.Write(ctx, websocket.MessageBinary, []byte("hunter2")); err != nil {
		t.Fatal(err)
	}
	expect(conn, "hunter2")
	audit := text(t, h.ask("GET", "/api/v1/audit?q=otto", "", "Cookie", otto))
	if !strings.Contains(audit, "opened the console") || strings.Contains(audit, "hunter2") {
		t.Errorf("the audit is %s", audit)
	}

	h.ask("DELETE", "/api/v1/session", "", "Cookie", otto)
	expect(conn, "the session expired")
	if _, _, err := conn.Read(ctx); websocket.CloseStatus(err) != 4401 {
		t.Errorf("closed with %v", err)
	}
}
