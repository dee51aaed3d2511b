package backup

import (
	"bytes"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
)

func TestADailyBackupThatFollowsAnotherClustersIsRefused(t *testing.T) {
	dir := t.TempDir()
	files := map[string][]byte{"lpmos-2027-01-01.age": []byte("unreadable")}
	// An empty state has no cluster ID. Of the other cluster's file, only the header is read.
	for name, cluster := range map[string]string{"lpmos-2027-01-02.age": "", "lpmos-2027-01-03.age": "real",
		"lpmos-2027-01-04.age": "", "lpmos-2027-01-05.age": "", "renamed.age": ""} {
		var b bytes.Buffer
		if _, err := writeBackup(&b, Info{Cluster: cluster}, fleet.NewState().Snapshot()); err != nil {
			t.Fatal(err)
		}
		files[name] = seal(t, b.Bytes())
	}
	for name, contents := range files {
		if err := os.WriteFile(filepath.Join(dir, name), contents, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	// Its data directory is not empty, so a restore that accepts the file stops there.
	for name, want := range map[string]string{
		"lpmos-2027-01-05.age": "lpmos-2027-01-03.age has cluster real",
		"lpmos-2027-01-02.age": "is not empty",
		"renamed.age":          "is not empty",
	} {
		prompts := 0
		passphrase := func() (Passphrase, error) { prompts++; return right, nil }
		_, err := Restore{File: filepath.Join(dir, name), DataDir: dir, Passphrase: passphrase}.Run(t.Context())
		if err == nil || !strings.Contains(err.Error(), want) || prompts != 1 {
			t.Errorf("%s: got %v after %d prompts, want %q after one", name, err, prompts, want)
		}
	}
}

func TestAMemberThatAnswersIsFound(t *testing.T) {
	alive, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer alive.Close()
	dead, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	gone := dead.Addr().String()
	dead.Close()
	if found := answering(t.Context(), []roster.Member{{ID: "n2", Address: alive.Addr().String()}, {ID: "n3", Address: gone}}); len(found) != 1 || found[0].ID != "n2" {
		t.Errorf("it found %+v", found)
	}
}
