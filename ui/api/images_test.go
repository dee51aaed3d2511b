package api_test

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/types"
)

const octets = "application/octet-stream"

func TestUploadedImageCanBeChosen(t *testing.T) {
	node := apitest.NewNode()
	cfg := node.Config()
	var told []types.ImportProgress
	cfg.OnImport = func(p types.ImportProgress) { told = append(told, p) }
	s, err := api.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	// Larger than any JSON body may be.
	image := "disk" + strings.Repeat("x", 3<<20)
	sum := sha256.Sum256([]byte(image))
	v := answer(t, s, "POST", "/api/v1/images?name=debian-12&sha256="+hex.EncodeToString(sum[:]), image, 201, "Content-Type", octets)
	if v["name"] != "debian-12" || v["os_type"] != "debian" || v["os_version"] != "12" || v["size_bytes"] != float64(len(image)) || v["source"] != "upload" {
		t.Errorf("the image is %v", v)
	}
	if last := told[len(told)-1]; !last.Done || last.BytesRead != uint64(len(image)) || last.Error != "" {
		t.Errorf("the import ended as %+v", last)
	}
	// Different bytes under the same name replace it only on request; the old ones are then deleted.
	answer(t, s, "POST", "/api/v1/images?name=debian-12", "disk2", 409, "Content-Type", octets)
	answer(t, s, "POST", "/api/v1/images?name=debian-12", string(image), 201, "Content-Type", octets)
	if node.Images.Stored() != 1 {
		t.Errorf("%d images are stored after the refusal, want 1", node.Images.Stored())
	}
	answer(t, s, "POST", "/api/v1/images?name=debian-12&replace=true", "disk2", 201, "Content-Type", octets)
	if node.Images.Stored() != 1 {
		t.Errorf("%d images are stored, want 1", node.Images.Stored())
	}
	answer(t, s, "DELETE", "/api/v1/images/debian-12", "", 204)
	if node.Images.Stored() != 0 {
		t.Errorf("a deleted image is stored still")
	}
}

func TestRefusedImagesLeaveNothing(t *testing.T) {
	node, s := newGallery(t)
	before := len(s.Picture().Images)
	for _, c := range []struct {
		name, query, kind, body string
		status                  int
	}{
		{"a name out of the store", "?name=..%2Fetc", octets, "disk", 400},
		{"no name", "", octets, "disk", 400},
		{"a system that is not a word", "?name=x&os_type=a%20b", octets, "disk", 400},
		{"no disk image", "?name=x", octets, "#!/bin/sh", 400},
		{"other bytes than said", "?name=x&sha256=" + strings.Repeat("a", 64), octets, "disk", 400},
		{"a sum that is none", "?name=x&sha256=abc", octets, "disk", 400},
		{"other bytes than the longer sum says", "?name=x&sha512=" + strings.Repeat("a", 128), octets, "disk", 400},
		{"the longer sum as the shorter", "?name=x&sha256=" + strings.Repeat("a", 128), octets, "disk", 400},
		{"a form", "?name=x", "multipart/form-data; boundary=x", "disk", 415},
		{"an order without URL", "", "application/json", `{"name":"x"}`, 400},
		{"an order for a file", "", "application/json", `{"name":"x","url":"file:///etc/shadow"}`, 400},
		{"an order with other words", "", "application/json", `{"name":"x","url":"http://h/x","colour":"red"}`, 400},
		{"a URL nobody answers at", "", "application/json", `{"name":"x","url":"https://h/x"}`, 400},
		{"a list over plain http", "", "application/json", `{"name":"x","url":"https://h/x","sums":"http://h/SHA256SUMS"}`, 400},
		{"the list beside it over plain http", "", "application/json", `{"name":"x","url":"http://h/x","sums":"auto"}`, 400},
		{"a list that is a file", "", "application/json", `{"name":"x","url":"https://h/x","sums":"SHA256SUMS"}`, 400},
		{"plain http without a sum", "", "application/json", `{"name":"x","url":"http://h/x"}`, 400},
	} {
		w := call(s, "POST", "/api/v1/images"+c.query, c.body, "Content-Type", c.kind)
		if w.Code != c.status {
			t.Errorf("%s answered %d, want %d: %s", c.name, w.Code, c.status, w.Body)
		}
	}
	if node.Images.Stored() != 0 || len(s.Picture().Images) != before {
		t.Errorf("refused images left %d stored and %d known", node.Images.Stored(), len(s.Picture().Images)-before)
	}
}

// TestNameIsCheckedBeforeTheImageIsRead: nobody waits for gigabytes to hear of a typo.
func TestNameIsCheckedBeforeTheImageIsRead(t *testing.T) {
	_, s := newGallery(t)
	body := &counting{err: errors.New("the body was read")}
	r := httptest.NewRequest("POST", "/api/v1/images?name=Not+A+Name", body)
	r.Header.Set("Content-Type", octets)
	w := httptest.NewRecorder()
	serveChecked(apitest.SignedIn(s), w, r)
	if w.Code != http.StatusBadRequest || body.reads != 0 {
		t.Errorf("answered %d after %d reads", w.Code, body.reads)
	}
}

type counting struct {
	reads int
	err   error
}

func (c *counting) Read([]byte) (int, error) { c.reads++; return 0, c.err }

// TestCutUploadLeavesNothing: the connection breaks half-way.
func TestCutUploadLeavesNothing(t *testing.T) {
	node, s := newGallery(t)
	r := httptest.NewRequest("POST", "/api/v1/images?name=cut", io.MultiReader(strings.NewReader("disk"), &counting{err: io.ErrUnexpectedEOF}))
	r.Header.Set("Content-Type", octets)
	w := httptest.NewRecorder()
	serveChecked(apitest.SignedIn(s), w, r)
	if w.Code != http.StatusBadRequest || node.Images.Stored() != 0 {
		t.Errorf("answered %d, %d images stored", w.Code, node.Images.Stored())
	}
	node.Cluster.View(func(st *fleet.State) {
		if st.Image("cut") != nil {
			t.Error("the image is known")
		}
	})
}

// slow are images that take so long that something happens meanwhile.
type slow struct {
	*apitest.Images
	meanwhile func()
}

func (s slow) Import(ctx context.Context, r io.Reader, o api.ImportOptions) (api.ImportedImage, error) {
	img, err := s.Images.Import(ctx, r, o)
	s.meanwhile()
	return img, err
}

func (s slow) Fetch(ctx context.Context, _ string, o api.ImportOptions) (api.ImportedImage, error) {
	return s.Import(ctx, strings.NewReader("disk"), o)
}

// A user who loses access during an upload cannot add the image.
func TestWhoIsSentAwayDuringAnUploadPutsNoImage(t *testing.T) {
	disable := func(yes bool) fleet.Body { return fleet.ChangeUser{ID: "u-bob", Disabled: &yes} }
	for name, ask := range map[string]func(p *accounts, who string) *httptest.ResponseRecorder{
		"an upload": func(p *accounts, who string) *httptest.ResponseRecorder {
			return p.ask(who, "POST", "/api/v1/images?name=evil", "disk", "Content-Type", octets)
		},
		"a fetch": func(p *accounts, who string) *httptest.ResponseRecorder {
			return p.ask(who, "POST", "/api/v1/images", `{"name":"evil","url":"https://h/x"}`)
		},
	} {
		for _, byToken := range []bool{false, true} {
			p := newPeople(t)
			who := "bob"
			if byToken {
				who = p.token("bobs", "u-bob", people.Admin)
			}
			cfg := p.node.Config()
			meanwhile := func() {}
			cfg.Images = slow{p.node.Images, func() { meanwhile() }}
			var err error
			if p.s, err = api.New(cfg); err != nil {
				t.Fatal(err)
			}
			meanwhile = func() { p.must(disable(true)) }
			if w := ask(p, who); w.Code != http.StatusUnauthorized || !strings.Contains(w.Body.String(), "was not saved") {
				t.Errorf("%s (token %v) was answered %d: %s", name, byToken, w.Code, w.Body)
			}
			p.node.Cluster.View(func(st *fleet.State) {
				if st.Image("evil") != nil || p.node.Images.Stored() != 0 {
					t.Errorf("%s (token %v) left an image, %d stored", name, byToken, p.node.Images.Stored())
				}
			})
			meanwhile = func() {}
			if w := ask(p, "ann"); w.Code != http.StatusCreated {
				t.Errorf("%s of another was answered %d: %s", name, w.Code, w.Body)
			}
		}
	}
}

// TestATaskFindsItsImageBySystem has a machine and images given by partial names.
func TestATaskFindsItsImageBySystem(t *testing.T) {
	node, s := newGallery(t)
	put := func(name, os, version, arch string) {
		t.Helper()
		if _, err := node.Cluster.Propose(t.Context(), fleet.PutImage{Image: fleet.Image{Name: name, OSType: os, OSVersion: version, Arch: arch,
			Digest: strings.Repeat("e", 64), SizeBytes: 1 << 20, Sector: 512}}); err != nil {
			t.Fatal(err)
		}
	}
	put("rocky-9-genericcloud.x86_64", "rocky", "9", "amd64")
	put("rocky-9-genericcloud.aarch64", "rocky", "9", "arm64")
	put("debian-12-generic-amd64", "debian", "12", "amd64")
	plan := func(machine, os, version string, status int) string {
		t.Helper()
		v := answer(t, s, "POST", "/api/v1/plan", `{`+machine+`,"os_type":"`+os+`","os_version":"`+version+`"}`, status)
		if p, ok := v["plan"].(map[string]any); ok {
			return p["image"].(map[string]any)["name"].(string)
		}
		detail, _ := v["detail"].(string)
		return detail
	}
	known, unknown := `"machine_id":"m-02"`, `"target_mac":"52:54:00:99:99:99"`
	if got := plan(known, "debian", "12", 200); got != "debian-12" {
		t.Errorf("the exact name gives %q", got)
	}
	if got := plan(known, "Rocky", "9", 200); got != "rocky-9-genericcloud.x86_64" {
		t.Errorf("a machine whose processor is known gets %q", got)
	}
	if got := plan(unknown, "rocky", "", 400); !strings.Contains(got, "2 images match rocky: rocky-9-genericcloud.aarch64, rocky-9-genericcloud.x86_64; specify the full image name") {
		t.Errorf("one that is not: %q", got)
	}
	if got := plan(unknown, "rocky", "8", 400); !strings.Contains(got, "image rocky-8 not found") {
		t.Errorf("a version that is not there: %q", got)
	}
	v := answer(t, s, "POST", "/api/v1/tasks", `{`+unknown+`,"os_type":"rocky-9-genericcloud.aarch64"}`, 201)
	if v["image"] != "rocky-9-genericcloud.aarch64" {
		t.Errorf("the task is for %v", v["image"])
	}
}
