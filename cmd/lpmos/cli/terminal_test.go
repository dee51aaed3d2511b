package cli

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"testing"
)

func TestNobodyWaitsForAnAnswerAfterAnInterrupt(t *testing.T) {
	silent, w := io.Pipe()
	defer func() { _ = w.Close() }()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := ReadLine(ctx, silent); !errors.Is(err, context.Canceled) {
		t.Errorf("reading a line gave: %v", err)
	}
}

func TestReadLine(t *testing.T) {
	for text, want := range map[string]string{"DISK1\n": "DISK1", " DISK1 \r\nmore\n": "DISK1", "\n": ""} {
		if line, err := ReadLine(t.Context(), strings.NewReader(text)); err != nil || line != want {
			t.Errorf("%q was read as %q (%v), want %q", text, line, err, want)
		}
	}
	if line, err := ReadLine(t.Context(), strings.NewReader("DISK1")); err == nil {
		t.Errorf("a line that was cut was taken as %q", line)
	}
}

func TestNoTerminal(t *testing.T) {
	null, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = null.Close() }()
	for _, f := range []any{null, new(bytes.Buffer), nil} {
		if IsTerminal(f) {
			t.Errorf("%v was taken for a terminal", f)
		}
	}
}
