package client

import (
	"net/http"
	"sync/atomic"

	"github.com/lpmos/lpmos/ui/api/types"
)

// Pinned returns a copy of the client for one interaction: look, ask the user, act. The copy remembers the revision
// of its first response. From then on, the node refuses it, with status 412, any machine whose allocation has
// changed since, even through this client.
func (c *Client) Pinned() *Client {
	other := *c
	other.pin = &revisionPin{}
	return &other
}

// revisionPin is nil in a client that is not pinned.
type revisionPin struct{ first atomic.Pointer[string] }

func (p *revisionPin) remember(response http.Header) {
	if revision := response.Get(types.RevisionHeader); p != nil && revision != "" {
		p.first.CompareAndSwap(nil, &revision)
	}
}

func (p *revisionPin) addTo(request http.Header) {
	if p != nil && p.first.Load() != nil {
		request.Set(types.ShownHeader, *p.first.Load())
	}
}
