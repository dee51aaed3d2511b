package install

import (
	"encoding/base64"
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"net/mail"
	"strings"
	"testing"
	"unicode"

	"github.com/lpmos/lpmos/agent/wire"
)

type vendorPart struct{ Type, Name, Content string }

// mimeParts decodes vendor data.
func mimeParts(t *testing.T, vendor string) (parts []vendorPart) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("got %v in the vendor data:\n%s", err, vendor)
		}
	}
	message, err := mail.ReadMessage(strings.NewReader(vendor))
	check(err)
	_, params, err := mime.ParseMediaType(message.Header.Get("Content-Type"))
	check(err)
	reader := multipart.NewReader(message.Body, params["boundary"])
	for {
		part, err := reader.NextPart()
		if errors.Is(err, io.EOF) {
			return parts
		}
		check(err)
		contentType, _, err := mime.ParseMediaType(part.Header.Get("Content-Type"))
		check(err)
		content, err := io.ReadAll(base64.NewDecoder(base64.StdEncoding, part))
		check(err)
		parts = append(parts, vendorPart{contentType, part.FileName(), string(content)})
	}
}

// cloud-init 24.4 loads any document that starts with #cloud-config as a mapping, and crashes on an archive.
func TestVendorDataIsMIME(t *testing.T) {
	t.Parallel()
	for _, userData := range []string{"", "#cloud-config\nruncmd: [true]\n"} {
		g := grantFor(wire.Manifest{SizeBytes: 1}, 1, wire.Contents{})
		g.Plan.FirstBoot.UserData = userData
		vendor := documents(g, "")["vendor-data"]
		// cloud-init recognizes a message by this header.
		header, _, _ := strings.Cut(vendor, "\n\n")
		if strings.HasPrefix(vendor, "#") || !strings.Contains(header, "MIME-Version: 1.0") {
			t.Errorf("got vendor data that starts with %.80q, want a MIME message", vendor)
		}
	}
}

func TestVendorDataKeepsNonASCIIText(t *testing.T) {
	t.Parallel()
	const key = "ssh-ed25519 AAAA Jürgen 世界 🔑 --" + mimeBoundary + "--"
	g := grantFor(wire.Manifest{SizeBytes: 1}, 1, wire.Contents{})
	g.Plan.FirstBoot = wire.FirstBoot{SSHKeys: []string{key}, UserData: "#cloud-config\nusers: [ops]\n"}
	vendor := documents(g, "")["vendor-data"]
	if strings.ContainsFunc(vendor, func(r rune) bool { return r > unicode.MaxASCII }) {
		t.Errorf("got non-ASCII vendor data, which cloud-init corrupts:\n%s", vendor)
	}
	var withKey []string
	for _, part := range mimeParts(t, vendor) {
		if strings.Contains(part.Content, key) {
			withKey = append(withKey, part.Name)
		}
	}
	if got, want := strings.Join(withKey, " "), "lpmos-config lpmos-merge"; got != want {
		t.Errorf("got the key in the parts %q, want %q", got, want)
	}
}
