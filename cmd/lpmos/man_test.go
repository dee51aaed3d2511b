package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestManPagesFollowTheCommands(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := writeManPages(dir, rootCommand(io.Discard, io.Discard)); err != nil {
		t.Fatal(err)
	}
	for page, want := range map[string]string{
		"lpmos.1":              `.BR lpmos\-machine (1)`,
		"lpmos-image-delete.1": ".SH EXAMPLES\n.nf\n  lpmos image delete",
		"lpmos-up.1":           `\fB\-\-join\fR \fITOKEN\fR`,
		"lpmos-machine-list.1": `\fB\-\-json\fR`,
	} {
		if got, err := os.ReadFile(filepath.Join(dir, page)); !strings.Contains(string(got), want) {
			t.Errorf("%s lacks %s: %v\n%s", page, want, err, got)
		}
	}
}

func TestManTextStaysText(t *testing.T) {
	t.Parallel()
	got := manText(".raw files\n'a\\b'\n\n  ls -l ~")
	if want := "\\&.raw files\n\\(aqa\\eb\\(aq\n.PP\n.nf\n  ls \\-l \\(ti\n.fi\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
