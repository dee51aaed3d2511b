package webhook

import (
	"context"
	"errors"
	"maps"
	"net/http"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// maxRejections is how often a receiver must reject an event before later events are tried.
const maxRejections = 4

// rejected is a response that blames the request. It may be about one event, or about all, as after a revoked token.
type rejected struct{ error }

func isRejection(status int) bool {
	asksToRetry := status == http.StatusRequestTimeout || status == http.StatusTooEarly || status == http.StatusTooManyRequests
	return status/100 == 4 && !asksToRetry
}

// rejections keeps one event that a receiver never accepts from blocking all others. A new leader starts counting again.
type rejections struct {
	counts   map[uint64]int // by Seq
	accepted uint64         // the Seq of the event that the receiver accepted ahead of its turn, or 0
}

// note counts a failed delivery, and reports whether the receiver keeps rejecting the event.
func (r *rejections) note(c *fleet.Change, err error) bool {
	if _, isRejected := errors.AsType[rejected](err); !isRejected {
		return false
	}
	r.counts[c.Seq]++
	return r.counts[c.Seq] >= maxRejections
}

func (r *rejections) forgetUpTo(delivered uint64) {
	maps.DeleteFunc(r.counts, func(seq uint64, _ int) bool { return seq <= delivered })
}

// tryLater sends the events that follow a rejected one, in order, and reports whether the receiver has accepted one.
// The rejected event is then tried once more, because the receiver may have been repaired just now.
func (s *Sender) tryLater(ctx context.Context, w *fleet.Webhook, later []*fleet.Change, r *rejections) bool {
	sent, choice := 0, w.Choice()
	for _, c := range later {
		if !choice.Wants(c) {
			continue
		}
		if sent == perEntry || !s.stillWanted(w) {
			break
		}
		sent++
		err := s.send(ctx, w.Sealed, c)
		if err == nil {
			r.accepted = c.Seq
			return true
		}
		if _, isRejected := errors.AsType[rejected](err); !isRejected {
			break
		}
		r.counts[c.Seq]++
	}
	return false
}
