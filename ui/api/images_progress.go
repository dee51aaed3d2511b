package api

import (
	"errors"
	"sync"
	"time"

	"github.com/lpmos/lpmos/ui/api/types"
)

// importReport reports progress at most four times a second.
type importReport struct {
	mu   sync.Mutex
	send func(types.ImportProgress)
	now  func() time.Time
	last time.Time
	p    types.ImportProgress
}

func (s *Server) importReport(name string) *importReport {
	return &importReport{send: s.cfg.OnImport, now: s.cfg.Now, p: types.ImportProgress{Name: name}}
}

func (r *importReport) progress(read, total uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.p.BytesRead, r.p.BytesTotal = read, total
	r.p.Notice = ""
	if now := r.now(); r.send != nil && now.Sub(r.last) >= 250*time.Millisecond {
		r.last = now
		r.send(r.p)
	}
}

func (r *importReport) retry(notice string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.p.Notice = notice
	if r.send != nil {
		r.send(r.p)
	}
}

func (r *importReport) end(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.p.Done = true
	if err != nil {
		r.p.Error = err.Error()
	}
	if p, ok := errors.AsType[*types.Problem](err); ok {
		r.p.ErrorInfo = p.ErrorInfo
		r.p.Reason = p.Reason
	}
	if r.send != nil {
		r.send(r.p)
	}
}
