package released

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Credentials that the release made on a throwaway node, and what it stored for them.
const (
	token        = "lpat_45141165443dfe25_dc31e6d31c97405cb77ab0b0d043f652"
	tokenID      = "45141165443dfe25"
	tokenHash    = "546d8248911257a95ca6754258151f42db8ab9cd88378695c539fac576d96b47"
	password     = "correct horse battery"
	passwordHash = "$argon2id$v=19$m=19456,t=2,p=1$Q6zxlwrJK3B1bwqMHd4OzQ$nU61MRDW5Xjg0/39T1xudOQ5hmefivEtAwopWq8Z/+k"
)

// dashboard serves a fleet in memory, which unlike the stored one has peers and running installs.
type dashboard struct {
	*apitest.Node
	client *client.Client // with the release's token
}

func newDashboard(t *testing.T) dashboard {
	node := apitest.NewNode()
	check(t, apitest.Gallery(node))
	u, err := ui.New(ui.Config{API: node.Config(), Static: fstest.MapFS{"index.html": {}},
		Limits:  ui.Limits{Fast: 10 * time.Millisecond, Slow: 20 * time.Millisecond},
		Figures: func() consensus.Figures { return consensus.Figures{} }})
	check(t, err)
	server := httptest.NewServer(u)
	t.Cleanup(server.Close)
	t.Cleanup(u.Close)
	c, err := client.New(server.URL, server.Client())
	check(t, err)
	d := dashboard{node, c.With(client.Key{Token: token})}
	d.do(t, fleet.CreateAPIToken{ID: tokenID, Name: "ci", SecretHash: tokenHash, Role: people.Admin, ExpiresAt: node.Clock.Now().Add(time.Hour)})
	return d
}

func (d dashboard) do(t *testing.T, command fleet.Body) {
	t.Helper()
	_, err := d.Cluster.Propose(t.Context(), command)
	check(t, err)
}

func (d dashboard) get(t *testing.T, path string) []byte {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), "GET", d.client.Address()+path, nil)
	check(t, err)
	req.Header.Set("Authorization", "Bearer "+token)
	res, err := http.DefaultClient.Do(req)
	check(t, err)
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s %s (%v)", path, res.Status, body, err)
	}
	return body
}

func TestTokensAndPasswordsStillWork(t *testing.T) {
	t.Parallel()
	d := newDashboard(t)
	d.get(t, "/api/v1/tasks")
	d.do(t, fleet.PutUser{ID: "u-ann", Name: "ann", Role: people.Admin, PasswordHash: passwordHash})
	_, _, err := d.client.With(client.Key{}).SignIn(t.Context(), types.SignIn{Name: "ann", Password: password})
	check(t, err)
}

func TestMetricsRemain(t *testing.T) {
	t.Parallel()
	d := newDashboard(t)
	d.get(t, "/healthz")
	text := regexp.MustCompile(`="[^"]*"`).ReplaceAllString(string(d.get(t, "/metrics")), "")
	for series := range strings.FieldsSeq(`
		build_info{node,region,version} machines{phase} tasks{status} boot_transfers{state} netboot_events_total{event}
		raft_term raft_is_leader raft_applied_index raft_commit_index raft_quorum
		raft_peer_lag_entries{name,peer} raft_peer_round_trip_seconds{name,peer}
		raft_peer_clock_offset_seconds{name,peer} raft_peer_reachable{name,peer}
		commit_seconds_bucket{le} fsync_seconds_bucket{le} progress_entries_total feed_watchers feed_lag`) {
		if !strings.Contains(text, "\nlpmos_"+series+" ") {
			t.Errorf("lpmos_%s is gone", series)
		}
	}
}

// TestRoutesAndFieldsRemain has the fields of these frames.
func TestEveryTypeOfFrameIsStillSent(t *testing.T) {
	t.Parallel()
	d := newDashboard(t)
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	w, err := d.client.Watch(ctx, 0)
	check(t, err)
	var index uint64
	seen := map[string]bool{}
	expect := func(types ...string) {
		t.Helper()
		for _, want := range types {
			for !seen[want] {
				switch u, err := w.Next(ctx); {
				case err != nil:
					t.Fatalf("no frame of type %s: %v", want, err)
				case u.Snapshot != nil:
					seen[u.Snapshot.Type], index = true, u.Snapshot.Index
				default:
					seen[u.Frame.Type] = true
				}
			}
		}
	}
	expect("hello", "snapshot")
	d.do(t, fleet.CreateTask{ID: "t-99", RegionID: "dc1", TargetMAC: "52:54:00:12:00:01", PhoneToken: "x", Spec: fleet.Spec{Settings: fleet.Settings{Image: "tiny"}}})
	expect("task_created", "machine", "audit")
	d.do(t, fleet.CancelTask{TaskID: "t-99", By: "ann"})
	expect("status")
	d.do(t, fleet.DeleteTask{TaskID: "t-99"})
	d.do(t, fleet.DeleteMachine{MachineID: "m-02"})
	d.Clock.Tick() // counts are cached by this clock
	expect("task_deleted", "machine_deleted", "stats")

	const mac = "52:54:00:aa:00:01"
	d.Sightings.Add(types.Sighting{MAC: mac, Kind: "dhcp"})
	d.do(t, fleet.ReportMachine{NewID: "m-99", RegionID: "dc1", BootID: "b", SessionHash: "new", MAC: mac, Inventory: wire.Inventory{Version: wire.InventoryVersion, NICs: []wire.NIC{{MAC: mac}}}})
	d.Cluster.Progress("t-09", wire.Progress{Stage: wire.StageDownloading, Percentage: 45})
	expect("sighting", "hardware", "progress")

	image, err := d.client.UploadImage(ctx, types.ImageOrder{Name: "other", OSType: "other"}, strings.NewReader("disk"))
	check(t, err)
	expect("import", "image")
	check(t, d.client.DeleteImage(ctx, image.Name))
	d.do(t, fleet.PutNode{Node: fleet.Node{ID: "n-1", Name: "n1", RegionID: "dc1", Version: "next"}})
	check(t, d.Membership.Remove(ctx, "n-3", "ann"))
	d.Clock.Tick()
	expect("image_deleted", "node", "node_deleted", "cluster")

	check(t, w.Send(ctx, []byte(`{"type":"ping"}`)))
	check(t, w.Send(ctx, []byte(`{"type":"other"}`)))
	expect("pong", "error")
	w.Close()
	w, err = d.client.Watch(ctx, index)
	check(t, err)
	defer w.Close()
	expect("resumed", "progress_batch")
}
