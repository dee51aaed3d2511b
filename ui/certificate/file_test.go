package certificate

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus/fleet"
)

var noon = time.Date(2026, 3, 14, 12, 0, 0, 0, time.UTC)

var kinds = map[string]func(*fleet.EraseCertificate, Signer) ([]byte, error){"JSON": JSON, "page": Page}

func newKey(t testing.TB) *trust.GrantKey {
	t.Helper()
	ca, err := trust.NewCA(noon)
	if err != nil {
		t.Fatal(err)
	}
	key, err := ca.NewGrantKey(noon)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func sample() *fleet.EraseCertificate {
	return &fleet.EraseCertificate{Number: 7, Result: fleet.ResultSanitized, Method: wire.EraseClear,
		Machine: fleet.CertifiedMachine{ID: "m1", Name: "web-1", Vendor: "Acme", Product: "R1", Serial: "SER1", AssetTag: "INV-0042"},
		Erased: []fleet.CertifiedDisk{{DiskID: wire.DiskID{Serial: "DISK-A", SizeBytes: 960e9}, Vendor: "Flashy", Model: "F960", Firmware: "FW3", Transport: "nvme",
			Media: fleet.MediaFlash, Achieved: wire.ErasePurge, Command: wire.CommandSanitizeBlock, Markers: 2048, Status: "0x0101"}},
		TaskID: "t1", AgentVersion: "1.2.3", ApprovedBy: []string{"ann", "bob"}, ApprovedAt: noon, StartedAt: noon, EndedAt: noon.Add(time.Hour),
		AuditSeq: 4711, AuditHash: strings.Repeat("ab", 32)}
}

func verify(file []byte) error {
	u, err := Read(file)
	if err != nil {
		return err
	}
	_, _, err = trust.CheckCertificate(u.Content, u.Signature, u.File.Key, u.File.Authority)
	return err
}

func TestNoByteCanBeChanged(t *testing.T) {
	for kind, write := range kinds {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			file, err := write(sample(), newKey(t))
			if err != nil {
				t.Fatal(err)
			}
			if err := verify(file); err != nil {
				t.Fatal(err)
			}
			if u, _ := Read(file); !reflect.DeepEqual(&u.File.Certificate, sample()) {
				t.Errorf("it holds %+v", u.File.Certificate)
			}
			for i, was := range file {
				changes := []byte{was ^ 1}
				if i > len(file)-200 { // the signature does not cover itself, so try other spellings of it
					changes = changes[:0]
					for _, b := range []byte("aAfF09 \n\r\t-\"\x00") {
						changes = append(changes, b, was^0x20)
					}
				}
				for _, b := range changes {
					file[i] = b
					if b != was && verify(file) == nil {
						t.Fatalf("it verifies with %q in place of %q at byte %d", b, was, i)
					}
				}
				file[i] = was
			}
			for _, longer := range []string{string(file) + "\n", string(file) + "<h1>Purged</h1>", " " + string(file), string(file) + string(file)} {
				if verify([]byte(longer)) == nil {
					t.Errorf("it verifies with %d more bytes", len(longer)-len(file))
				}
			}
		})
	}
}

func page(t *testing.T, e *fleet.EraseCertificate) string {
	t.Helper()
	file, err := Page(e, newKey(t))
	if err != nil {
		t.Fatal(err)
	}
	if err := verify(file); err != nil {
		t.Fatal(err)
	}
	visible, _, _ := strings.Cut(string(file), pageData)
	return visible
}

func TestThePageHasWhatAnAuditorAsksFor(t *testing.T) {
	text := page(t, sample())
	for _, want := range []string{"Certificate of sanitization", "1 by Purge", "Acme", "SER1", "INV-0042", "Flashy", "F960", "DISK-A", "FW3", "960 GB", "flash memory, nvme",
		"sanitize, block erase", "2048 markers", "0x0101", "ann and bob", "2026-03-14 13:00:00 UTC", "LPMOS agent 1.2.3", "4711", strings.Repeat("ab", 32), "Destination", "Signature"} {
		if !strings.Contains(text, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
}

func TestNoPageClaimsMoreThanWasDone(t *testing.T) {
	liar := fleet.CertifiedDisk{DiskID: wire.DiskID{Serial: "LIAR"}, Why: fleet.WhyKeptData, Command: wire.CommandFormat, Markers: 9, MarkersLeft: 9}
	partial, quick, none := sample(), sample(), sample()
	partial.Result, partial.NotErased = fleet.ResultPartial, []fleet.CertifiedDisk{liar}
	quick.Result, quick.Method = fleet.ResultQuick, wire.EraseQuick
	quick.Erased[0].Achieved, quick.Erased[0].Command = wire.EraseQuick, wire.CommandSignatures
	none.Result, none.Erased, none.NotErased = fleet.ResultNone, nil, partial.NotErased
	for _, c := range []struct {
		of         *fleet.EraseCertificate
		has, lacks []string
	}{
		{partial, []string{"Data may remain", "NOT ERASED: it answered that it was erased", "9 of 9 markers were still there"}, []string{"Every disk"}},
		{quick, []string{"Nothing was sanitized"}, []string{"Certificate of", "NIST", "Disks sanitized", "Sanitized by"}},
		{none, []string{"No disk was erased"}, []string{"Certificate of", "NIST", "Disks sanitized", "Sanitized by"}},
	} {
		text := page(t, c.of)
		for _, want := range c.has {
			if !strings.Contains(text, want) {
				t.Errorf("%s: the page lacks %q", c.of.Result, want)
			}
		}
		for _, wrong := range c.lacks {
			if strings.Contains(text, wrong) {
				t.Errorf("%s: the page says %q", c.of.Result, wrong)
			}
		}
	}
}

func TestTextStaysText(t *testing.T) {
	const hostile = `</title><script>alert(1)</script><!-- certificate "/../`
	e := sample()
	e.Machine.Name, e.Machine.AssetTag, e.Image, e.ApprovedBy, e.NotReached = hostile, hostile, hostile, []string{hostile}, []string{hostile}
	e.Erased[0].Serial, e.Erased[0].Status, e.Erased[0].Problem = hostile, hostile, hostile
	if text := page(t, e); strings.Contains(text, "<script") || !strings.Contains(text, "</html>") {
		t.Errorf("the page has markup from a machine:\n%s", text)
	}
	if name := FileName(e, "html"); strings.ContainsAny(name, `/"< `) {
		t.Errorf("the file is called %q", name)
	}
}

func FuzzRead(f *testing.F) {
	for _, write := range kinds {
		file, err := write(sample(), newKey(f))
		if err != nil {
			f.Fatal(err)
		}
		f.Add(file)
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		u, err := Read(file)
		if err == nil && (!bytes.HasPrefix(file, u.Content) || len(file)-len(u.Content) > signatureDigits+len(pageAfter)) {
			t.Errorf("%d of %d bytes are signed", len(u.Content), len(file))
		}
	})
}

func TestThePageSaysWhichCommandRan(t *testing.T) {
	t.Parallel()
	e := sample()
	d := &e.Erased[0]
	d.Achieved, d.Command, d.InsteadOf = wire.EraseClear, wire.CommandOverwrite, wire.CommandSanitizeBlock
	page, err := Page(e, newKey(t))
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"Clear: overwrite of every addressable sector, as a fallback", "Not carried out</dt><dd><bdi>sanitize, block erase"} {
		if !strings.Contains(string(page), want) {
			t.Errorf("the page lacks %q", want)
		}
	}
}
