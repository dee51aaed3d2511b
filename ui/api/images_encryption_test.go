package api_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// encryptionRig has the encrypting image debian-13-luks, which the name debian also means, and the plain image tiny.
func encryptionRig(t *testing.T) *siteRig {
	r := newSiteRig(t)
	facts := &wire.ImageFacts{Partitions: []wire.Partition{
		{Number: 1, StartBytes: 5 << 20, SizeBytes: 32 << 20, Filesystem: "ext4"},
		{Number: 128, StartBytes: 1 << 20, SizeBytes: wire.HeaderBytes, Label: wire.HeaderLabel},
	}}
	r.do(fleet.PutImage{Image: fleet.Image{Name: "debian-13-luks", OSType: "debian", OSVersion: "13", Facts: facts,
		Digest: strings.Repeat("a", 64), SizeBytes: 64 << 20, Sector: 512}})
	r.do(fleet.PutImage{Image: fleet.Image{Name: "tiny", OSType: "tiny",
		Digest: strings.Repeat("b", 64), SizeBytes: 64 << 20, Sector: 512}})
	return r
}

func TestAPresetWithAShortImageNameKeepsItsEncryption(t *testing.T) {
	t.Parallel()
	r := encryptionRig(t)
	warns := func(image string) bool {
		preset := answer(t, r.server, http.MethodPut, "/api/v1/presets/web", `{"image":"`+image+`"}`, http.StatusOK)
		return strings.Contains(fmt.Sprint(preset["warnings"]), "no longer encrypted")
	}
	if warns("debian-13-luks") || warns("debian") {
		t.Error("got a warning for a name that means the encrypting image")
	}
	if !warns("tiny") {
		t.Error("got no warning for a plain image")
	}

	r.do(fleet.PutPreset{Preset: fleet.Preset{Name: "web", Settings: fleet.Settings{Image: "debian"}}})
	answer(t, r.server, http.MethodDelete, "/api/v1/images/debian-13-luks", "", http.StatusConflict)
	upload := func(query string, status int) {
		t.Helper()
		answer(t, r.server, http.MethodPost, "/api/v1/images?"+query, "disk without encryption", status, "Content-Type", "application/octet-stream")
	}
	upload("name=debian", http.StatusConflict)
	upload("name=debian-13", http.StatusCreated) // no preset uses this name
	upload("name=debian&allow_unencrypted=true", http.StatusCreated)
}

func TestSiteMarksTheLossOfEncryption(t *testing.T) {
	t.Parallel()
	const (
		preset  = "presets: [{name: p, image: %s}]"
		machine = "presets: [{name: luks, image: debian-13-luks}, {name: plain, image: tiny}]\nmachines: [{name: a, serial: A, preset: %s}]"
	)
	for _, c := range []struct{ site, strong, weak string }{
		{preset, "debian-13-luks", "tiny"},
		{preset, "debian", "tiny"},
		{machine, "luks", "plain"},
		{"presets: [%s]", "{name: a, default: true, image: debian-13-luks}", "{name: b, default: true, image: tiny}"},
	} {
		r, strong, weak := encryptionRig(t), fmt.Sprintf(c.site, c.strong), fmt.Sprintf(c.site, c.weak)
		r.apply(strong, "")
		r.has(r.cautions(weak, ""), "no longer encrypted")
		if got := r.cautions(strong, ""); strings.Contains(fmt.Sprint(got), "encrypted") {
			t.Errorf("from %q to %q: got %q", c.weak, c.strong, got)
		}
	}

	r := encryptionRig(t)
	r.apply(fmt.Sprintf(preset, "debian-13-luks"), "")
	if got := r.cautions(fmt.Sprintf(preset, "debian"), ""); got != nil {
		t.Errorf("another name for the same image: got %q", got)
	}
	_, report, mistakes := r.send("images: [{name: new, file: new.raw}]\n"+fmt.Sprintf(preset, "new"), "dry_run=true")
	r.has(fmt.Sprint(report.Changes, mistakes), "unless image new was prepared with --encrypt")
}
