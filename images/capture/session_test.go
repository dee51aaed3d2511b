package capture

import (
	"bufio"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
)

func TestSessionSeparatesOutputFromErrors(t *testing.T) {
	t.Parallel()
	s := localSession(t)
	const odd = "it's $HOME `id` \\ \n\xff"
	out, err := s.output("printf %s " + quote(odd) + "; echo broken >&2; exit 3")
	failure, _ := errors.AsType[*scriptError](err)
	if out != odd || failure == nil || *failure != (scriptError{3, "broken"}) {
		t.Errorf("got %q and %v", out, err)
	}
	if out, err = s.output("cat; head -c 1000000 /dev/zero"); len(out) != 1e6 || err != nil {
		t.Errorf("the next script printed %d bytes (%v)", len(out), err)
	}
	if _, err = s.output("echo half; kill -9 $$"); !errors.Is(err, errConnection) {
		t.Errorf("got %v, want a lost connection", err)
	}
}

func TestDialSaysWhyThereIsNoRootShell(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	for status, want := range map[string]string{"255": "ssh failed", "77": "NOPASSWD", "1": "only Linux"} {
		must(t, os.WriteFile(filepath.Join(dir, "ssh"), []byte("#!/bin/sh\necho no way >&2; exit "+status), 0o700))
		_, err := Dial(t.Context(), []string{"pc-01"})
		wantError(t, err, want)
		wantError(t, err, "no way")
	}
}

func FuzzMarkedReader(f *testing.F) {
	f.Add("")
	f.Add("data with MAR and MARKE")
	f.Fuzz(func(t *testing.T, data string) {
		const marker = "MARKER"
		want, rest, _ := strings.Cut(data+marker+"rest", marker)
		source := bufio.NewReaderSize(iotest.HalfReader(strings.NewReader(data+marker+"rest")), 16)
		got, err := io.ReadAll(&markedReader{r: source, marker: []byte(marker)})
		left, _ := io.ReadAll(source)
		if string(got) != want || string(left) != rest || err != nil {
			t.Errorf("got %q and then %q (%v), want %q and %q", got, left, err, want, rest)
		}
	})
}
