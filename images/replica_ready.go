package images

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"
)

// secondCopyWait is how long installs wait for a second copy of an image. It is bounded, because the
// other nodes may have a full disk or a slow link.
const secondCopyWait = time.Minute

// Why no disk may be erased for an image yet.
var (
	ErrNoCopy  = errors.New("no reachable node has a complete copy")
	ErrOneCopy = errors.New("only one node has a complete copy so far")
	// ErrVerifying ends by itself. If the copy is damaged, ErrNoCopy follows.
	ErrVerifying = errors.New("its only copy is being verified")
)

// onlyVerified is the query that asks a peer whether its copy of an image is verified.
const onlyVerified = "verified=1"

// Ready returns nil if a disk may be erased for an image. That takes two complete copies on nodes that
// answer now, so that the install survives the loss of either. One is enough if there is no other node,
// or after secondCopyWait. Partial copies do not count: if they add up, their nodes soon complete them.
func (r *Replicator) Ready(ctx context.Context, digest string) error {
	copies := r.countCopies(ctx, digest, 2, false)
	unusable := r.checkCopies(ctx, digest, copies) // first, so that it is verified during the wait
	others := slices.ContainsFunc(r.fleet.Peers(), func(p Peer) bool { return p.Reachable })
	r.mu.Lock()
	defer r.mu.Unlock()
	if copies == 1 && others {
		if r.single[digest].IsZero() {
			r.single[digest] = r.now()
		}
		if r.now().Sub(r.single[digest]) < secondCopyWait {
			return ErrOneCopy
		}
		return unusable
	}
	delete(r.single, digest)
	return unusable
}

// Intact returns nil if a server may be shut down for an image. It does not wait for a second copy, or for a
// verification that it starts.
func (r *Replicator) Intact(ctx context.Context, digest string) error {
	return r.checkCopies(ctx, digest, r.countCopies(ctx, digest, 2, false))
}

// checkCopies requires that an only copy is verified. With two, a damaged chunk is fetched from the other.
func (r *Replicator) checkCopies(ctx context.Context, digest string, copies int) error {
	switch {
	case copies == 0:
		return ErrNoCopy
	case copies == 1 && r.countCopies(ctx, digest, 1, true) == 0:
		return ErrVerifying
	}
	return nil
}

// Available reports whether this node, or one that answers now, has all of an image or file.
func (r *Replicator) Available(ctx context.Context, digest string) bool {
	return r.countCopies(ctx, digest, 1, false) > 0
}

// countCopies counts complete copies until it has enough. It calls each holder, because a node that
// has died still counts as reachable for a few seconds.
func (r *Replicator) countCopies(ctx context.Context, digest string, enough int, verified bool) (copies int) {
	h, known := r.store.Holdings()[digest]
	isHere := known && h.Have == h.Total
	path := "/x/manifest/" + digest
	if verified {
		isHere = r.store.verified(digest)
		path += "?" + onlyVerified
	}
	if isHere {
		copies++
	}
	if copies == enough {
		return copies
	}
	holders := r.holders(digest)
	answers := make(chan error, len(holders))
	for _, p := range holders {
		go func() {
			// A call that is no longer needed runs to its end: cancelling it would close its connection.
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), offerWait)
			defer cancel()
			resp, err := r.send(ctx, http.MethodHead, p, path, "")
			if err == nil {
				resp.Body.Close()
			}
			answers <- err
		}()
	}
	for left := len(holders); left > 0 && copies < enough; left-- {
		if <-answers == nil {
			copies++
		}
	}
	return copies
}

// holders are the reachable peers that last reported to have all of an image.
func (r *Replicator) holders(digest string) (out []Peer) {
	for _, p := range r.fleet.Peers() {
		if p.Reachable && p.Holds != nil && p.Holds(digest).Whole() {
			out = append(out, p)
		}
	}
	return out
}

// sources counts the holders of the images that are incomplete here.
func (r *Replicator) sources() (n int) {
	for digest := range r.Waiting() {
		n += len(r.holders(digest))
	}
	return n
}

// awaitSource is rest that also ends when there are more sources than before: an install may be
// waiting for the copy from a node that has come back.
func (r *Replicator) awaitSource(ctx context.Context, before int, d time.Duration) bool {
	for ; d > 0 && ctx.Err() == nil; d -= r.opts.Retry {
		if r.rest(ctx, r.wakePull, r.opts.Retry) || r.sources() > before {
			return true
		}
	}
	return false
}
