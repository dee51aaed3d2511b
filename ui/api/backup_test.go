package api_test

import (
	"context"
	"encoding/json"
	"net/http"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	encryptedBackupPath = "/api/v1/backup/encrypted"
	backupRequest       = `{"passphrase":" four words that rhyme "}`
)

func backupServer(t *testing.T, cfg api.Config) *api.Server {
	t.Helper()
	s, err := api.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func lastBackupAt(t *testing.T, s http.Handler) *types.Backup {
	t.Helper()
	var status types.BackupStatus
	w := call(s, "GET", "/api/v1/backup/status", "")
	if err := json.Unmarshal(w.Body.Bytes(), &status); err != nil || w.Code != 200 {
		t.Fatalf("got %d %s, want a status", w.Code, w.Body)
	}
	return status.Last
}

func TestBothBackupRoutesCount(t *testing.T) {
	t.Parallel()
	node := apitest.NewNode()
	s := backupServer(t, node.Config())
	call(s, "HEAD", "/api/v1/backup", "")
	call(s, "POST", encryptedBackupPath, `{"passphrase":"the first line\nand the second"}`)
	if last := lastBackupAt(t, s); last != nil {
		t.Errorf("got %+v after HEAD and a refusal, want no backup", last)
	}

	w := call(s, "POST", encryptedBackupPath, backupRequest)
	want := `"four words that rhyme" YSBiYWNrdXA=`
	if w.Body.String() != want || w.Header().Get("Content-Length") != strconv.Itoa(len(want)) {
		t.Errorf("got %v %s, want %s with its length", w.Header(), w.Body, want)
	}
	first := lastBackupAt(t, s)
	node.Clock.Move(time.Hour)
	call(s, "GET", "/api/v1/backup", "")
	if second := lastBackupAt(t, s); first == nil || second.At.Sub(first.At) < time.Hour || second.By == "" {
		t.Errorf("got %+v and %+v, want two backups an hour apart", first, second)
	}
}

func TestAFailedBackupIsAuditedButDoesNotCount(t *testing.T) {
	t.Parallel()
	node := apitest.NewNode()
	cfg := node.Config()
	cfg.Membership = cutShort{node.Membership, ""}
	s := backupServer(t, cfg)
	call(s, "GET", "/api/v1/backup", "")
	if w := call(s, "POST", encryptedBackupPath, backupRequest); w.Code != 500 {
		t.Errorf("got %d, want 500", w.Code)
	}
	if last := lastBackupAt(t, s); last != nil {
		t.Errorf("got %+v, want no backup", last)
	}
	node.Cluster.View(func(st *fleet.State) {
		if got := st.Audit(2); got[0].Kind != "cluster.backup_failed" || got[1].Kind != "cluster.backup_downloaded" {
			t.Errorf("got %+v, want the download and its failure", got)
		}
	})
}

func TestTheLastBackupOutlastsTheAuditLogAndARestart(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "backups.json")
	open := func() *api.BackupHistory {
		history, err := api.OpenBackupHistory(file)
		if err != nil {
			t.Fatal(err)
		}
		return history
	}
	node, history := apitest.NewNode(), open()
	now := node.Clock.Now().Truncate(time.Second)
	good := now.Add(-time.Hour)
	for _, note := range []fleet.NoteBackup{
		{ID: "good", At: good}, {ID: "wrong clock", At: now.AddDate(2, 0, 0)}, {ID: "bad", At: now}, {ID: "bad", Failed: true},
	} {
		_, err := node.Cluster.Propose(t.Context(), note)
		if err == nil {
			node.Cluster.View(func(st *fleet.State) { err = history.Update(st.AuditTrail()) })
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	cfg := apitest.NewNode().Config() // its audit log has none of them
	cfg.Backups = open()
	if last := lastBackupAt(t, backupServer(t, cfg)); last == nil || !last.At.Equal(good) {
		t.Errorf("got %+v, want the backup at %s", last, good)
	}
}

type clusterWithoutQuorum struct{ api.Cluster }

func (clusterWithoutQuorum) Propose(context.Context, fleet.Body) (any, error) {
	return nil, consensus.ErrCutOff
}

func TestABackupWithoutQuorumIsAuditedLater(t *testing.T) {
	t.Parallel()
	node := apitest.NewNode()
	var deferred fleet.Body
	cfg := node.Config()
	cfg.Cluster = clusterWithoutQuorum{cfg.Cluster}
	cfg.Defer = func(b fleet.Body) error { deferred = b; return nil }
	s := backupServer(t, cfg)
	made := node.Clock.Now().Truncate(time.Second)
	if w := call(s, "GET", "/api/v1/backup", ""); w.Code != 200 {
		t.Fatalf("got %d, want 200", w.Code)
	}
	node.Clock.Move(time.Hour)
	if _, err := node.Cluster.Propose(t.Context(), deferred); err != nil {
		t.Fatal(err)
	}
	if last := lastBackupAt(t, s); last == nil || !last.At.Equal(made) || !last.Unconfirmed || last.By == "" {
		t.Errorf("got %+v, want an unconfirmed backup of %s with its user", last, made)
	}
}
