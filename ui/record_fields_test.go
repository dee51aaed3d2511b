package ui

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
)

var update = flag.Bool("update", false, "rewrite the golden files")

func TestThePageKnowsTheFieldsOfARecord(t *testing.T) {
	t.Parallel()
	const path = "static/client/record_fields.js"
	text := "// Generated from fleet.RecordFields by go test ./ui -update. Do not edit.\n\n" +
		"/** The fields of a machine's record that have no place of their own. */\n" +
		"export const furtherFields = /** @type {const} */ ([\n"
	escape := strings.NewReplacer("`", "", `\`, `\\`, "'", `\'`).Replace
	for _, f := range fleet.FurtherRecordFields() {
		hint := escape(f.Help)
		text += fmt.Sprintf("  { key: '%s', title: '%s', hint: '%s.' },\n", f.Key, escape(f.Title), strings.ToUpper(hint[:1])+hint[1:])
	}
	text += "]);\n"
	if *update {
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	stored, err := os.ReadFile(path)
	if err != nil || string(stored) != text {
		t.Errorf("%s differs (%v); go test ./ui -update rewrites it", path, err)
	}
}
