package ui

import (
	"errors"
	"io/fs"
	"log/slog"
	"net/http"
	"sync"

	"github.com/lpmos/lpmos/ui/manual"
)

// manualFiles serves the manual. A page is rendered when it is first asked for, so that a node whose
// manual nobody reads spends nothing on it.
type manualFiles struct {
	pages  manual.Manual
	index  func() (*manual.Index, error) // made at its first use
	static *static                       // has the manual's stylesheet and script
	log    *slog.Logger

	mu       sync.Mutex
	rendered map[string]*file // by address; only what exists, so it is bounded
}

func newManualFiles(cfg Config, files *static) http.Handler {
	if cfg.Manual == nil {
		return files
	}
	pages := manual.Manual{Sources: cfg.Manual, Version: cfg.API.Version}
	return &manualFiles{pages: pages, index: sync.OnceValues(pages.Index), static: files, log: cfg.API.Logger, rendered: map[string]*file{}}
}

func (m *manualFiles) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	asset := m.static.find(r.URL.Path)
	switch {
	case asset != nil:
		asset.ServeHTTP(w, r)
	case r.URL.Path == manual.SearchAddress:
		m.serveSearch(w, r)
	default:
		m.servePage(w, r)
	}
}

func (m *manualFiles) serveSearch(w http.ResponseWriter, r *http.Request) {
	index, err := m.index()
	if err != nil {
		m.fail(w, manual.SearchAddress, err)
		return
	}
	results := index.Search(r.URL.Query().Get("q"))
	w.Header().Set("Content-Type", results.Type)
	_, _ = w.Write(results.Body) // nobody to tell
}

func (m *manualFiles) fail(w http.ResponseWriter, address string, err error) {
	m.log.Error("failed to render a manual page", "page", address, "err", err)
	http.Error(w, "failed to render this manual page; see the node's log for details", http.StatusInternalServerError)
}

func (m *manualFiles) servePage(w http.ResponseWriter, r *http.Request) {
	address, found := m.pages.Find(r.URL.Path)
	if found && address != r.URL.Path {
		http.Redirect(w, r, address, http.StatusFound)
		return
	}
	f, err := m.render(address)
	switch {
	case err != nil:
		m.fail(w, address, err)
	case found:
		f.ServeHTTP(w, r)
	default:
		w.Header().Set("Content-Type", f.kind)
		w.WriteHeader(http.StatusNotFound)
		_, _ = w.Write(f.body) // nobody to tell
	}
}

// render returns the file at an address, or the "not found" page.
func (m *manualFiles) render(address string) (*file, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.rendered[address] != nil {
		return m.rendered[address], nil
	}
	content, err := m.pages.Read(address)
	if errors.Is(err, fs.ErrNotExist) {
		content, err = m.pages.NotFound()
	}
	if err != nil {
		return nil, err
	}
	f := newFile(content.Type, content.Body)
	m.rendered[address] = f
	return f, nil
}
