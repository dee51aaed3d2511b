//go:build system

package journey

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"path/filepath"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab/netns"
)

// proxyAddress is on the loopback interface of the node's network namespace, which no guest can reach.
const proxyAddress = "127.0.0.1:3128"

type dialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// proxiedBuild returns a program that runs lpmos with proxyAddress as its proxy. With a caFile, it trusts that CA.
func proxiedBuild(t testing.TB, caFile string) string {
	script := fmt.Sprintf("#!/bin/sh\nexport HTTP_PROXY=http://%[1]s HTTPS_PROXY=http://%[1]s\nunset NO_PROXY no_proxy\n", proxyAddress)
	if caFile != "" {
		script += fmt.Sprintf("export SSL_CERT_FILE=%q\n", caFile)
	}
	script += fmt.Sprintf("exec %q \"$@\"\n", thisBuild(t))
	path := filepath.Join(t.TempDir(), "lpmos")
	err := os.WriteFile(path, []byte(script), 0o755)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// startDownloadProxy lets a node of proxiedBuild download, although the rack has no route out. The proxy listens in the
// node's namespace and dials from the test's.
func (r *rack) startDownloadProxy(dial dialFunc) {
	var listener net.Listener
	r.do(netns.Do(open(r.t, fmt.Sprintf("/proc/%d/ns/net", r.state().Nodes[0].PID)), func() (err error) {
		listener, err = net.Listen("tcp", proxyAddress)
		return err
	}))
	// A request to a proxy already has the whole URL.
	plainHTTP := &httputil.ReverseProxy{Rewrite: func(*httputil.ProxyRequest) {}, Transport: &http.Transport{DialContext: dial}}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if req.Method != http.MethodConnect {
			plainHTTP.ServeHTTP(w, req)
			return
		}
		tunnel(w, req, dial)
	})}
	go func() { _ = server.Serve(listener) }() // it ends when it is closed
	r.t.Cleanup(func() { _ = server.Close() })
}

// tunnel serves a CONNECT request. The node notices a broken tunnel, so errors need no handling here.
func tunnel(w http.ResponseWriter, req *http.Request, dial dialFunc) {
	node, fromNode, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer func() { _ = node.Close() }()
	upstream, err := dial(req.Context(), "tcp", req.Host)
	if err != nil {
		_, _ = fmt.Fprintf(node, "HTTP/1.1 502 %v\r\n\r\n", err) // the node's error shows only the status text
		return
	}
	_, _ = io.WriteString(node, "HTTP/1.1 200 OK\r\n\r\n")
	go func() {
		_, _ = io.Copy(upstream, fromNode)
		_ = upstream.Close()
	}()
	_, _ = io.Copy(node, upstream)
}
