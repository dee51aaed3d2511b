package images

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// fetchAll is a file as it arrives.
func fetchAll(t *testing.T, fetch func(context.Context, string, uint64) (io.ReadCloser, uint64, error), address string) (string, error) {
	t.Helper()
	body, _, err := fetch(t.Context(), address, 1<<30)
	if err != nil {
		return "", err
	}
	defer body.Close()
	b, err := io.ReadAll(body)
	return string(b), err
}

func TestMirrorsAreFollowedIfTheDigestIsKnown(t *testing.T) {
	t.Parallel()
	var referer atomic.Value
	mirror, _ := serverAt(t, "127.0.0.3", func(w http.ResponseWriter, r *http.Request) {
		referer.Store(r.Header.Get("Referer") + r.Header.Get("Authorization"))
		fmt.Fprint(w, "image")
	})
	inside, asked := serverAt(t, "127.0.0.1", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "secret") })
	first, _ := serverAt(t, "127.0.0.2", func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "http://"+r.URL.Query().Get("to")+"/image", http.StatusFound)
	})
	f := NewFetcher(prefixes("127.0.0.2/32", "127.0.0.3/32"))
	address := "http://user:hunter2@" + first + "/?token=hunter3&to="
	if got, err := fetchAll(t, f.FetchKnown, address+mirror); got != "image" || err != nil {
		t.Errorf("the mirror gave %q, %v", got, err)
	}
	if referer.Load() != "" {
		t.Errorf("the mirror was told %v", referer.Load())
	}
	if _, err := fetchAll(t, f.Fetch, address+mirror); err == nil || !strings.Contains(err.Error(), "specify the file's SHA-256") || strings.Contains(err.Error(), "hunter") {
		t.Errorf("without a digest: %v", err)
	}
	if _, err := fetchAll(t, f.FetchKnown, address+inside); err == nil || asked.Load() != 0 {
		t.Errorf("a redirection to the node itself: %v, asked %d times", err, asked.Load())
	}
}

// TestABrokenTransferGoesOn has servers that end their answers in the middle.
func TestABrokenTransferGoesOn(t *testing.T) {
	t.Parallel()
	file := bytes.Repeat([]byte("0123456789abcdef"), 3<<16)
	sent := func(w http.ResponseWriter, part []byte) {
		_, _ = w.Write(part)
		w.(http.Flusher).Flush()
		panic(http.ErrAbortHandler)
	}
	for name, c := range map[string]struct {
		serve func(w http.ResponseWriter, r *http.Request, n int32)
		known bool
		asked int32
		says  string
	}{
		"a server that can": {func(w http.ResponseWriter, r *http.Request, n int32) {
			w.Header().Set("ETag", `"1"`)
			if n > 1 && r.Header.Get("If-Range") != `"1"` {
				t.Errorf("asked for the rest of %q", r.Header.Get("If-Range"))
			}
			if n == 3 {
				http.Error(w, "busy", http.StatusServiceUnavailable)
				return
			}
			if n < 4 {
				w = &cutting{ResponseWriter: w, left: 1 << 20 * int(n) / 2}
			}
			http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(file))
		}, false, 4, ""},
		"one that begins anew": {func(w http.ResponseWriter, _ *http.Request, _ int32) {
			w.Header().Set("ETag", `"1"`)
			w.Header().Set("Content-Length", fmt.Sprint(len(file)))
			sent(w, file[:1000])
		}, true, 2, "does not support range requests"},
		"another file by then": {func(w http.ResponseWriter, r *http.Request, n int32) {
			w.Header().Set("ETag", fmt.Sprintf(`"%d"`, n))
			if n == 1 {
				w = &cutting{ResponseWriter: w, left: 1000}
			}
			http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(file))
		}, false, 2, "the file changed"},
		"a link that has expired": {func(w http.ResponseWriter, r *http.Request, n int32) {
			if n > 1 {
				http.Error(w, "expired", http.StatusForbidden)
				return
			}
			http.ServeContent(&cutting{ResponseWriter: w, left: 1000}, r, "", time.Time{}, bytes.NewReader(file))
		}, true, 2, "returned 403 Forbidden"},
		"a version that nobody knows": {func(w http.ResponseWriter, r *http.Request, _ int32) {
			http.ServeContent(&cutting{ResponseWriter: w, left: 1000}, r, "", time.Time{}, bytes.NewReader(file))
		}, false, 1, "report the file's version"},
		"hardly a byte at a time": {func(w http.ResponseWriter, r *http.Request, _ int32) {
			http.ServeContent(&cutting{ResponseWriter: w, left: 1}, r, "", time.Time{}, bytes.NewReader(file))
		}, true, 1 + resumeTries, "failed several times"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var n atomic.Int32
			host, asked := serverAt(t, "127.0.0.1", func(w http.ResponseWriter, r *http.Request) { c.serve(w, r, n.Add(1)) })
			f := NewFetcher(prefixes("127.0.0.0/8"))
			f.pause = func(context.Context, time.Duration) error { return nil }
			fetch := f.Fetch
			if c.known {
				fetch = f.FetchKnown
			}
			got, err := fetchAll(t, fetch, "http://"+host+"/image")
			switch {
			case c.says == "" && (err != nil || got != string(file)):
				t.Errorf("%d bytes arrived, %v", len(got), err)
			case c.says != "" && (err == nil || !strings.Contains(err.Error(), c.says)):
				t.Errorf("%v, want %q", err, c.says)
			}
			if asked.Load() != c.asked {
				t.Errorf("asked %d times, want %d", asked.Load(), c.asked)
			}
		})
	}
}

// cutting ends a connection after N bytes.
type cutting struct {
	http.ResponseWriter
	left int
}

func (c *cutting) Write(b []byte) (int, error) {
	if len(b) < c.left {
		c.left -= len(b)
		return c.ResponseWriter.Write(b)
	}
	_, _ = c.ResponseWriter.Write(b[:c.left])
	_ = http.NewResponseController(c.ResponseWriter).Flush()
	panic(http.ErrAbortHandler)
}

func TestAProxyIsUsed(t *testing.T) {
	t.Parallel()
	var wanted atomic.Value
	wanted.Store("")
	proxy, asked := serverAt(t, "127.0.0.1", func(w http.ResponseWriter, r *http.Request) {
		wanted.Store(r.URL.String())
		if r.URL.Path == "/away" {
			http.Redirect(w, r, "http://169.254.169.254/latest", http.StatusFound)
			return
		}
		fmt.Fprint(w, "image")
	})
	f := NewFetcher(nil)
	f.client = f.clientWith(nameServer(t, func() []string { return []string{"10.1.2.3"} }))
	f.proxy = func(*url.URL) (*url.URL, error) { return &url.URL{Scheme: "http", Host: proxy}, nil }
	if got, err := fetchAll(t, f.Fetch, "http://images.example/a.img"); got != "image" || err != nil || wanted.Load() != "http://images.example/a.img" {
		t.Errorf("%q, %v; the proxy was asked for %v", got, err, wanted.Load())
	}
	// The node also refuses what the proxy would dial, where it can tell.
	before := asked.Load()
	for _, host := range []string{"127.0.0.1", "[::1]", "localhost", "a.localhost", "LOCALHOST.", "169.254.169.254", "metadata.google.internal", "100.100.100.200", "[fe80::1]", "127.1", "2130706433", "0x7f000001", "0x7f.1", "１２７.0.0.1", "127。0。0。1", "ｌocalhost", proxy} {
		if _, err := fetchAll(t, f.FetchKnown, "http://"+host+"/x"); err == nil {
			t.Errorf("the proxy was asked for %s", host)
		}
	}
	f.resolver = nameServer(t, func() []string { return []string{"169.254.169.254"} })
	if _, err := fetchAll(t, f.FetchKnown, "http://keys.example/x"); err == nil {
		t.Error("the proxy was asked for a name of a metadata service")
	}
	if n := asked.Load() - before; n != 0 {
		t.Errorf("the proxy was asked %d times", n)
	}
	f.resolver = nameServer(t, func() []string { return nil })
	if _, err := fetchAll(t, f.FetchKnown, "http://images.example/away"); err == nil || asked.Load() != before+1 {
		t.Errorf("a redirection behind the proxy: %v, asked %d times", err, asked.Load()-before)
	}
}

func TestChecksumListBesideTheImage(t *testing.T) {
	t.Parallel()
	files := map[string]string{
		"/debian/SHA512SUMS":                          a512("1") + "  debian-12.qcow2\n" + a512("2") + "  debian-12.raw\n",
		"/rocky/Rocky.qcow2.CHECKSUM":                 "# Rocky.qcow2: 5 bytes\nSHA256 (Rocky.qcow2) = " + a256("3"),
		"/fedora/Fedora-Cloud-44-1.7-x86_64-CHECKSUM": "SHA256 (Fedora-Cloud-Base-Generic-44-1.7.x86_64.qcow2) = " + a256("4"),
		"/other/SHA256SUMS":                           a256("5") + "  b.img\n" + a256("6") + "  c.img",
		"/page/SHA512SUMS":                            "<html>", "/page/a.img.sha256": a256("7"),
	}
	host, _ := serverAt(t, "127.0.0.1", func(w http.ResponseWriter, r *http.Request) {
		text, ok := files[r.URL.Path]
		if !ok {
			http.NotFound(w, r)
		}
		fmt.Fprint(w, text)
	})
	f := NewFetcher(prefixes("127.0.0.1/32"))
	for _, c := range []struct{ image, list, want, says string }{
		{"/debian/debian-12.raw?x=y", "auto", a512("2"), ""},
		{"/rocky/Rocky.qcow2", "auto", a256("3"), ""},
		{"/fedora/Fedora-Cloud-Base-Generic-44-1.7.x86_64.qcow2", "auto", a256("4"), ""},
		{"/page/a.img", "auto", a256("7"), ""},
		{"/other/a.img", "auto", "", "SHA256SUMS: no checksum found for a.img"},
		{"/none/a.img", "auto", "", "specify the list's URL"},
		{"/none/b.img", "http://" + host + "/other/SHA256SUMS", a256("5"), ""},
		{"/none/b.img", "http://" + host + "/none", "", "404"},
	} {
		got, err := f.StatedSum(t.Context(), "http://"+host+c.image, c.list)
		if got != c.want || (err != nil) != (c.says != "") || err != nil && !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s by %s: %.10q, %v", c.image, c.list, got, err)
		}
	}
}

func FuzzContentRange(f *testing.F) {
	for _, seed := range []string{"bytes 5-9/10", "bytes 5-9/*", "bytes */10", "5", ""} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, header string) {
		if start, total, ok := rest(header); !ok && (start != 0 || total != 0) {
			t.Fatalf("%q: %d of %d and not a range", header, start, total)
		}
	})
}
