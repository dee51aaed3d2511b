package ui

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"path"
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/ui/api/types"
)

// The folders are named one by one, because static/test stays out.
//
//go:embed static/*.html static/*.js static/*.css static/*.svg
//go:embed static/access
//go:embed static/audit
//go:embed static/batch
//go:embed static/bmc
//go:embed static/client
//go:embed static/cluster
//go:embed static/console
//go:embed static/erase
//go:embed static/filter
//go:embed static/hostlist
//go:embed static/images
//go:embed static/install
//go:embed static/lib
//go:embed static/list
//go:embed static/machine
//go:embed static/manual
//go:embed static/network
//go:embed static/overview
//go:embed static/power
//go:embed static/pools
//go:embed static/presets
//go:embed static/rack
//go:embed static/review
//go:embed static/settings
//go:embed static/shell
var embedded embed.FS

// Static returns the embedded dashboard.
func Static() fs.FS {
	sub, err := fs.Sub(embedded, "static")
	if err != nil {
		panic("ui: " + err.Error()) // the name is a constant that fs.Sub takes
	}
	return sub
}

// file is a static file ready to be sent.
type file struct {
	kind string // content type
	etag string
	body []byte
	// gzip packs the body when it is first asked for, which spares a node's start. It is nil if that saves too little.
	gzip func() []byte
}

// static serves files by their exact names. There are no directories.
type static struct {
	fs     fs.FS
	reload bool
	files  map[string]*file // by path, without the leading slash
}

func newStatic(fsys fs.FS, reload bool) (*static, error) {
	s := &static{fs: fsys, reload: reload, files: map[string]*file{}}
	if reload {
		return s, nil
	}
	err := fs.WalkDir(fsys, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		f, err := readStatic(fsys, name)
		s.files[name] = f
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("failed to read the dashboard files: %w", err)
	}
	return s, nil
}

func readStatic(fsys fs.FS, name string) (*file, error) {
	body, err := fs.ReadFile(fsys, name)
	if err != nil {
		return nil, err
	}
	return newFile(cmp.Or(contentTypes[path.Ext(name)], "application/octet-stream"), body), nil
}

func newFile(kind string, body []byte) *file {
	sum := sha256.Sum256(body)
	return &file{kind: kind, etag: hex.EncodeToString(sum[:12]), body: body, gzip: sync.OnceValue(func() []byte { return pack(body) })}
}

func pack(body []byte) []byte {
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, err := z.Write(body)
	if errors.Join(err, z.Close()) != nil || packed.Len() >= len(body)*9/10 {
		return nil
	}
	return packed.Bytes()
}

// contentTypes is used instead of the host's MIME table, which could turn a module into text.
var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".css":  "text/css; charset=utf-8",
	".svg":  "image/svg+xml",
}

// find gives the file of a URL path, or nil.
func (s *static) find(urlPath string) *file {
	name := strings.TrimPrefix(urlPath, "/")
	if name == "" {
		name = "index.html"
	}
	if !s.reload {
		return s.files[name]
	}
	if !fs.ValidPath(name) {
		return nil
	}
	f, err := readStatic(s.fs, name)
	if err != nil {
		return nil // not there, or a directory, which is not there either
	}
	return f
}

// readOnly answers 405 to writes.
type readOnly struct{}

func (readOnly) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Allow", "GET, HEAD")
	types.NewProblem(http.StatusMethodNotAllowed, "this resource is read-only").WriteTo(w)
}

func (s *static) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		readOnly{}.ServeHTTP(w, r)
		return
	}
	f := s.find(r.URL.Path)
	if f == nil {
		http.Error(w, "page not found; the dashboard is at / and cannot be proxied under a subpath", http.StatusNotFound)
		return
	}
	f.ServeHTTP(w, r)
}

func (f *file) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	body, tag := f.body, `"`+f.etag+`"`
	packed := f.gzip()
	if packed != nil {
		h.Set("Vary", "Accept-Encoding")
		if takesGzip(r.Header.Get("Accept-Encoding")) {
			h.Set("Content-Encoding", "gzip")
			body, tag = packed, `"`+f.etag+`-gzip"`
		}
	}
	h.Set("ETag", tag)
	// Browsers revalidate each time, so an upgrade shows at the next load.
	h.Set("Cache-Control", "no-cache")
	h.Set("Content-Type", f.kind)
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(body))
}

// takesGzip reads Accept-Encoding (RFC 9110 section 12.5.3) as far as gzip goes.
func takesGzip(accept string) bool {
	for part := range strings.SplitSeq(accept, ",") {
		coding, params, _ := strings.Cut(part, ";")
		if strings.EqualFold(strings.TrimSpace(coding), "gzip") {
			q := strings.ReplaceAll(params, " ", "")
			return q != "q=0" && q != "q=0.0" && q != "q=0.00" && q != "q=0.000"
		}
	}
	return false
}
