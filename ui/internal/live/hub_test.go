package live

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
)

// These tests look inside the hub. Those that only connect to it are in package ui.

// openHub is a hub on a fleet with a machine in every state.
func openHub(t testing.TB, change ...func(*Config)) (*apitest.Node, *Hub) {
	t.Helper()
	node := apitest.NewNode()
	noError(t, apitest.Gallery(node))
	cfg := Config{API: node.Config()}
	cfg.API.Logger = slog.New(slog.DiscardHandler)
	for _, f := range change {
		f(&cfg)
	}
	server, err := api.New(cfg.API)
	noError(t, err)
	t.Cleanup(server.Auth().Close)
	h := NewHub(cfg)
	h.Open(server)
	t.Cleanup(h.Close)
	return node, h
}

func propose(t testing.TB, n *apitest.Node, body fleet.Body) {
	t.Helper()
	if _, err := n.Cluster.Propose(context.Background(), body); err != nil {
		t.Fatal(err)
	}
}

// lineTo hands each frame to a function.
type lineTo func(context.Context, []byte) error

func (f lineTo) sendAll(ctx context.Context, frames []outgoing) (err error) {
	for _, frame := range frames {
		err = errors.Join(err, f(ctx, frame.text))
	}
	return err
}

func (f lineTo) stream(ctx context.Context, write func(*bufio.Writer) error) error {
	var b bytes.Buffer
	w := bufio.NewWriter(&b)
	return errors.Join(write(w), w.Flush(), f(ctx, b.Bytes()))
}

func TestLoadCountsTheChangesThatAViewerHasNotRead(t *testing.T) {
	t.Parallel()
	_, h := openHub(t)
	v := h.newViewer(apitest.Anna, nil)
	if !h.join(v, nil) {
		t.Fatal("nobody is let in")
	}
	feed := manualFeed(t, h, v)
	for _, id := range []string{"t-01", "t-02", "t-02"} {
		feed.record(fleet.Event{Type: fleet.EventTaskDeleted, TaskID: id})
	}
	if viewers, lag := h.Load(); viewers != 1 || lag != 2 {
		t.Errorf("%d viewers with %d changes waiting, want 1 with 2", viewers, lag)
	}
}
