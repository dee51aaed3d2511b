package cloudinit

import (
	"slices"
	"strings"
	"testing"
)

func TestPartsAndJoinAgreeWithAdd(t *testing.T) {
	site := File{Name: "site.yaml", Text: "#cloud-config\n# Zürich\ntimezone: CET\n"}
	role := File{Name: "role.sh", Text: "#!/bin/sh\ntrue\n"}
	const own = "#cloud-config\npackages: [nginx]\n"
	for _, files := range [][]File{{site}, {site, role}} {
		stored, err := Combine(files)
		if err != nil {
			t.Fatal(err)
		}
		parts, isReadOnly := Parts(stored)
		if isReadOnly || len(parts) != len(files) || parts[0].Text != site.Text {
			t.Fatalf("Parts = %q, read-only: %v", parts, isReadOnly)
		}
		if got, err := Join(append(slices.Clone(parts), Part{Text: " \n"})); got != stored || err != nil {
			t.Errorf("unchanged parts give %q, %v; want %q", got, err, stored)
		}

		for i := range parts {
			parts[i].Preset = "web"
		}
		want, err := Preset{Name: "web", UserData: stored}.Add(own)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := Join(append(slices.Clone(parts), Part{Text: own})); got != want || err != nil {
			t.Errorf("an added part gives %q, %v; want %q", got, err, want)
		}
		if again, _ := Parts(want); !slices.Equal(again[:len(parts)], parts) {
			t.Errorf("the preset's parts come back as %q, want %q", again, parts)
		}
	}
}

func TestPartsOfAnotherToolsMessageAreReadOnly(t *testing.T) {
	const message = "Content-Type: multipart/mixed; boundary=b\nMIME-Version: 1.0\n\n--b\n" +
		"Content-Type: text/x-shellscript-per-boot\nContent-Transfer-Encoding: base64\n" +
		"Content-Disposition: attachment; filename=boot.sh\n\nIyEvYmluL3NoCg==\n--b--\n"
	parts, isReadOnly := Parts(message)
	if want := []Part{{Name: "boot.sh", Text: "#!/bin/sh\n"}}; !isReadOnly || !slices.Equal(parts, want) {
		t.Errorf("Parts = %q, read-only: %v; want %q, read-only", parts, isReadOnly, want)
	}
}

func TestJoinNamesAPartThatCannotBeCombined(t *testing.T) {
	_, err := Join([]Part{{Text: "#cloud-config\n"}, {}, {Text: "packages: [nginx]\n"}})
	if err == nil || !strings.HasPrefix(err.Error(), "part-3, line 1") {
		t.Errorf("got %v, want an error about part-3", err)
	}
}
