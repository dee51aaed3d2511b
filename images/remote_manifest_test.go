package images

import (
	"strings"
	"testing"
)

func TestAnImageIsReadFromItsManifestFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	store, err := OpenStore(dir, StoreOptions{Reserve: 1})
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Repeat("data", 1024)
	digest, _, err := store.ImportFile(t.Context(), strings.NewReader(want), ImportOptions{})
	if err != nil {
		t.Fatal(err)
	}
	manifest := ManifestFile(dir, digest)
	if !IsManifestFile(manifest) || IsManifestFile("manifests/disk.raw") {
		t.Error("manifests and disks are not told apart")
	}
	image, err := OpenManifestFile(manifest)
	if err != nil {
		t.Fatal(err)
	}
	got := make([]byte, len(want))
	_, err = image.Read(got, 0)
	if err != nil || string(got) != want {
		t.Errorf("read %.20q, %v", got, err)
	}
}
