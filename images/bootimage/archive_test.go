package bootimage

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// exported is a small image, of whose files only the given ones have a digest.
func exported(t testing.TB, recorded []string) []byte {
	files := fstest.MapFS{}
	for _, name := range slices.Concat(Names(), NamesARM64(), recorded) {
		files[name] = &fstest.MapFile{Data: []byte("this is " + name)}
	}
	var sources []Source
	for _, name := range recorded {
		sources = append(sources, Source{File: name, SHA256: fmt.Sprintf("%x", sha256.Sum256(files[name].Data))})
	}
	list, _ := json.Marshal(sources)
	files[Sources] = &fstest.MapFile{Data: list}
	var out bytes.Buffer
	if err := (&Image{FS: files, Stamp: Stamp{"v1.2.3", "ab"}, Sources: sources}).Export(&out); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func TestAnArchiveIsServedInPlaceAndExportedUnchanged(t *testing.T) {
	t.Parallel()
	data := exported(t, append(Names(), NamesARM64()...))
	image, err := readArchive(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		t.Fatal(err)
	}
	f, err := image.Open(InitrdARM64)
	if err != nil {
		t.Fatal(err)
	}
	if tail, err := io.ReadAll(io.NewSectionReader(f.(io.ReaderAt), 8, 1000)); err != nil || string(tail) != InitrdARM64 {
		t.Errorf("read %q: %v", tail, err)
	}
	var again bytes.Buffer
	if err := image.Export(&again); err != nil || !bytes.Equal(again.Bytes(), data) {
		t.Errorf("the second export differs: %v", err)
	}
}

// The boot image of an earlier release lacks the iPXE of 2019 under these names.
func TestTheIPXEOf2019IsOptionalAndVerified(t *testing.T) {
	t.Parallel()
	earlier := append(Names(), NamesARM64()...)
	current := slices.Concat(earlier, []string{Undionly2019, SNPOnly2019})
	for _, names := range [][]string{earlier, current} {
		data := exported(t, names)
		image, err := readArchive(bytes.NewReader(data), int64(len(data)))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{Undionly2019, SNPOnly2019} {
			if _, err := image.Open(name); (err == nil) != slices.Contains(names, name) {
				t.Errorf("opening %s of an image with %v: %v", name, names, err)
			}
		}
	}
	data := bytes.ReplaceAll(exported(t, current), []byte("this is "+SNPOnly2019), []byte("that is "+SNPOnly2019))
	if _, err := readArchive(bytes.NewReader(data), int64(len(data))); !errors.Is(err, ErrDamaged) {
		t.Errorf("got %v, want %v", err, ErrDamaged)
	}
}

func TestBadArchivesAreRefused(t *testing.T) {
	t.Parallel()
	good := exported(t, append(Names(), NamesARM64()...))
	with := func(old, other string) []byte { return bytes.ReplaceAll(good, []byte(old), []byte(other)) }
	for want, data := range map[string][]byte{
		"the file is incomplete":      good[:len(good)/2],
		"rescue does not match":       with("this is rescue", "that is rescue"),
		"missing undionly.kpxe":       with("undionly", "../../up"),
		"invalid VERSION.json":        with(`"v1.2.3"`, "12345678"),
		"initrd-arm64 does not match": exported(t, Names()),
	} {
		if _, err := readArchive(bytes.NewReader(data), int64(len(data))); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func FuzzReadArchive(f *testing.F) {
	f.Add(exported(f, append(Names(), NamesARM64()...)))
	f.Add(exported(f, nil))
	f.Fuzz(func(t *testing.T, data []byte) {
		if image, err := readArchive(bytes.NewReader(data), int64(len(data))); err == nil {
			if err := image.Export(io.Discard); err != nil {
				t.Errorf("an accepted image cannot be exported: %v", err)
			}
		}
	})
}
