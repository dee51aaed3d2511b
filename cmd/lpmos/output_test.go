package main

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/mattn/go-runewidth"
	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/machinecmd"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestEveryListCanBeArranged(t *testing.T) {
	t.Parallel()
	paths := map[string]bool{}
	var visit func(*cobra.Command)
	visit = func(cmd *cobra.Command) {
		paths[cli.SubcommandPath(cmd)] = true
		if cmd.Name() == "list" && cmd.Flag("columns") == nil {
			t.Errorf("%s needs an entry in listings", cmd.CommandPath())
		}
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}
	visit(rootCommand(io.Discard, io.Discard))
	for path := range cli.Listings {
		if !paths[path] {
			t.Errorf("listings names %q, which is no command", path)
		}
	}
}

func TestTheIDStaysWhereNamesAreAlike(t *testing.T) {
	t.Parallel()
	for second, want := range map[string]string{"db": "NAME SERIAL", "web": "NAME ID"} {
		g := cli.Grid{Names: []string{"NAME", "SERIAL", "ID"}, Rows: [][]string{{"web", "CZ2049", "m-000001"}, {second, "CZ2050", "m-000002"}}}
		g.DropSpare(16, []string{"id", "serial"}, "id")
		if got := strings.Join(g.Names, " "); got != want {
			t.Errorf("with web and %s the columns are %s, want %s", second, got, want)
		}
	}
}

func TestMachineListDropsEmptyColumnsFirst(t *testing.T) {
	t.Parallel()
	for until, want := range map[string]string{"-": "NAME ADDRESS", "Monday": "NAME UNTIL"} {
		g := cli.Grid{Names: []string{"NAME", "UNTIL", "ADDRESS"}, Rows: [][]string{{"web", until, "10.0.0.1"}}}
		g.DropSpare(16, []string{"address", "until"}, "id")
		if got := strings.Join(g.Names, " "); got != want {
			t.Errorf("with %q under UNTIL the columns are %s, want %s", until, got, want)
		}
	}
}

func TestQuietPrintsOnlyNamesThatLeadBack(t *testing.T) {
	t.Parallel()
	all := []types.Machine{{ID: "m-1", Name: "web"}, {ID: "m-2", Name: "To be filled"}, {ID: "m-3", Name: "52-54-00-00-00-01"},
		{ID: "m-4", Name: "-rf"}, {ID: "m-5", Name: "db"}, {ID: "m-6", Name: "DB"}}
	if got, want := machinecmd.MachineHandles(all[:5], []string{"db"}), []string{"web", "m-2", "m-3", "m-4", "m-5"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestJQTakesDocumentsInAnyPieces(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	j, err := cli.NewJQWriter(t.Context(), ".n", &out)
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range []byte("{\"n\":\"é\"}\n{\n \"n\": 18446744073709551615\n}\n{\"n\":") {
		if _, err := j.Write([]byte{b}); err != nil {
			t.Fatal(err)
		}
	}
	if got, want := out.String(), "é\n18446744073709551615\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if j.Finish(nil) == nil {
		t.Error("half a document was accepted")
	}
}

// Wrapping loses nothing but spaces, and leaves no line too wide.
func FuzzWrapCell(f *testing.F) {
	for _, seed := range []string{"came up as db-25", "role=web,rack=r7", "東京都のデータセンター", "m-01kd3v7q8w5e2r9t4y6x1z0abc", "e\u0301e\u0301e\u0301e\u0301e\u0301", "  "} {
		f.Add(seed, uint8(0))
		f.Add(seed, uint8(7))
	}
	f.Fuzz(func(t *testing.T, text string, room uint8) {
		cell, width := cli.CellTexts([]any{text})[0], cli.NarrowestCell+int(room)
		lines := cli.WrapCell(cell, width)
		if got := strings.Join(lines, ""); strings.ReplaceAll(got, " ", "") != strings.ReplaceAll(cell, " ", "") {
			t.Errorf("%q became %q", cell, lines)
		}
		for _, line := range lines {
			if runewidth.StringWidth(line) > width {
				t.Errorf("%q is wider than %d", line, width)
			}
		}
	})
}
