package api

import (
	"sync"
	"time"
)

// ImportProgress is how far an import has come.
type ImportProgress struct {
	Name       string `json:"name"`
	BytesRead  uint64 `json:"bytes_read"`
	BytesTotal uint64 `json:"bytes_total,omitempty"` // of the file; 0 if unknown
	Done       bool   `json:"done"`
	Error      string `json:"error,omitempty"`
}

// importReport reports progress at most four times a second.
type importReport struct {
	mu   sync.Mutex
	send func(ImportProgress)
	now  func() time.Time
	last time.Time
	p    ImportProgress
}

func (s *Server) importReport(name string) *importReport {
	return &importReport{send: s.cfg.OnImport, now: s.cfg.Now, p: ImportProgress{Name: name}}
}

func (r *importReport) progress(read, total uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.p.BytesRead, r.p.BytesTotal = read, total
	if now := r.now(); r.send != nil && now.Sub(r.last) >= 250*time.Millisecond {
		r.last = now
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
	if r.send != nil {
		r.send(r.p)
	}
}
