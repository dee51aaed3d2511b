package ui

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/ui/api/apitest"
)

func viewersOf(u *UI) int {
	n, _ := u.hub.Load()
	return n
}

func TestAViewerStaysForAsLongAsItReads(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	for _, path := range []string{"/ws", "/api/v1/events"} {
		synctest.Test(t, func(t *testing.T) {
			node, u := newUI(t)
			installing(t, node.Cluster, 200)
			srv := consensustest.Serve(t, apitest.SignedIn(u))
			feed := openFeed(t, srv.Client(), "http://localhost", path)
			defer feed.Close()
			for second := range 45 { // less than the snapshot, but longer than a write and a ping may take
				if _, err := io.CopyN(io.Discard, feed, 14_000); err != nil {
					t.Fatalf("%s was cut off after %d s: %v", path, second, err)
				}
				time.Sleep(time.Second)
			}
			time.Sleep(11 * time.Second)
			if viewersOf(u) != 0 || node.Cluster.Watchers() != 0 {
				t.Errorf("%s is kept although it has stopped reading", path)
			}
		})
	}
}

// openFeed returns the text of all frames.
func openFeed(t testing.TB, c *http.Client, origin, path string) io.ReadCloser {
	t.Helper()
	if strings.HasPrefix(path, "/api/v1/events") {
		res, err := c.Get(origin + path)
		if err != nil {
			t.Fatal(err)
		}
		return res.Body
	}
	conn, _, err := websocket.Dial(t.Context(), origin+path, &websocket.DialOptions{HTTPClient: c, HTTPHeader: http.Header{"Origin": {origin}}})
	if err != nil {
		t.Fatal(err)
	}
	return websocket.NetConn(t.Context(), conn, websocket.MessageText)
}
