package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/lpmos/lpmos/images/imagetest"
)

// scriptT lets a helper for tests fail a script, and work in its directory.
type scriptT struct {
	testing.TB
	ts *testscript.TestScript
}

func (s scriptT) Helper()                           {}
func (s scriptT) Fatal(args ...any)                 { s.ts.Fatalf("%s", fmt.Sprint(args...)) }
func (s scriptT) Fatalf(format string, args ...any) { s.ts.Fatalf(format, args...) }
func (s scriptT) TempDir() string {
	dir, err := os.MkdirTemp(s.ts.MkAbs("."), "")
	s.ts.Check(err)
	return dir
}

// readyImage is "ready-image FILE".
func readyImage(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: ready-image FILE")
	}
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), imagetest.Ready(scriptT{ts: ts}, nil), 0o600))
}

// receiver is "receiver FILE": it takes webhooks at port 9000 of the script's network, and adds a line to the
// file for each.
func receiver(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: receiver FILE")
	}
	file, err := os.Create(ts.MkAbs(args[0]))
	ts.Check(err)
	listener, err := net.Listen("tcp", "127.0.0.1:9000")
	ts.Check(err)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, readErr := io.ReadAll(r.Body)
		_, writeErr := file.Write(append(body, '\n'))
		if errors.Join(readErr, writeErr) != nil {
			w.WriteHeader(http.StatusInternalServerError)
		}
	})}
	go func() { _ = server.Serve(listener) }() // until it is closed
	ts.Defer(func() { ts.Check(errors.Join(server.Close(), file.Close())) })
}
