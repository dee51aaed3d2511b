package traffic

import (
	"context"
	"net/http"
	"sync"
	"time"
)

// Link lets boot files go ahead of chunks at one address of a node. The kernel does the counting and
// the pacing, so files are still sent without a copy. The zero value is ready to use.
type Link struct {
	mu    sync.Mutex
	flows map[socket]*flow // nil while watch is not running
	pace  int              // of each chunk, as for socket.pace
}

// flow is a connection with a response on its way.
type flow struct {
	request context.Context // ends with the handler, when megabytes may still be buffered
	boot    bool
	acked   uint64
}

// Boot marks the responses of h as boot files.
func (l *Link) Boot(h http.Handler) http.Handler { return l.track(h, true) }

// Chunks marks the responses of h as chunks.
func (l *Link) Chunks(h http.Handler) http.Handler { return l.track(h, false) }

func (l *Link) track(h http.Handler, boot bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s, ok := r.Context().Value(socketKey{}).(socket); ok {
			l.add(r.Context(), s, boot)
		}
		h.ServeHTTP(w, r)
	})
}

func (l *Link) add(request context.Context, s socket, boot bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.flows == nil {
		l.flows = map[socket]*flow{}
		go l.watch()
	}
	f := l.flows[s]
	if f == nil {
		f = &flow{}
		f.acked, _ = s.progress()
		l.flows[s] = f
	}
	f.request, f.boot = request, boot
	if boot {
		s.pace(0)
	} else {
		s.pace(l.pace)
	}
}

// watch measures and paces the flows until none is left.
func (l *Link) watch() {
	var y yielder
	for busy := true; busy; {
		began := time.Now()
		time.Sleep(tick)
		l.mu.Lock()
		l.setPace(y.next(l.measure(time.Since(began))))
		if busy = len(l.flows) > 0; !busy {
			l.flows = nil
		}
		l.mu.Unlock()
	}
}

// measure returns the load since the last call, and forgets finished flows. The lock is held.
func (l *Link) measure(elapsed time.Duration) (now load) {
	for s, f := range l.flows {
		acked, waiting := s.progress()
		acked = max(acked, f.acked) // a closed socket reports 0
		rate := int(float64(acked-f.acked) / elapsed.Seconds())
		f.acked = acked
		if f.boot {
			now.boot += rate
			now.booting = now.booting || waiting
		} else {
			now.chunks += rate
			now.senders++
		}
		if !waiting && f.request.Err() != nil {
			s.pace(0)
			delete(l.flows, s)
		}
	}
	return now
}

// setPace paces all chunks. The lock is held.
func (l *Link) setPace(pace int) {
	if pace == l.pace {
		return
	}
	l.pace = pace
	for s, f := range l.flows {
		if !f.boot {
			s.pace(pace)
		}
	}
}
