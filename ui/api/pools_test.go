package api_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/auth"
)

// The rules keep a holder to their own machines, but only on the routes that they know of.
func TestTheRoutesOfAHolder(t *testing.T) {
	t.Parallel()
	_, s := newGallery(t)
	known := regexp.MustCompile(`^(GET|POST|PUT) /api/v1/(plan|catalog/choose|user-data/(split|combine)|pools/{name}/(allocate|check)|tasks(/{id}/(approve|cancel|retry|scan))?|` +
		`batches(/plan|/settings|/form|/{id}/(review|approve|cancel|reject|pause|resume|skip))?|machines/(actions|{id}/(power|extend|return|complete-allocation|accept-user-data|accept-silence|dismiss-power-failure)))$`)
	for route, need := range s.Routes() {
		if need == auth.Holder && !known.MatchString(route) && !strings.HasSuffix(route, "/machines/{id}/boot") {
			t.Errorf("%s is open to holders; see that fleet.State.checkActor knows its command, and list it here", route)
		}
	}
	holder := batchRack{T: t, server: s}.as("hana", people.Holder)
	for _, action := range []string{"edit", "forget", "protect", "boot"} {
		holder.ask("POST /machines/actions", fmt.Sprintf(`{"select": "*", "action": %q}`, action), 403)
	}
}

func TestOnlyTheHolderAndAdminsReadAHoldersFiles(t *testing.T) {
	t.Parallel()
	red, blue := []fleet.Holder{{Name: "red"}}, []fleet.Holder{{Name: "red", UserID: "u-1"}}
	for _, c := range []struct {
		reader view.Reader
		owner  *fleet.Holder
		reads  bool
	}{
		{view.Reader{Role: people.Holder, Holders: red}, &red[0], true},
		{view.Reader{Role: people.Holder, Holders: red}, nil, false},
		{view.Reader{Role: people.Operator, Holders: blue}, &red[0], false},
		{view.Reader{Role: people.Admin}, &red[0], true},
	} {
		task := &fleet.Task{Holder: c.owner, Spec: fleet.SpecOf(fleet.Settings{UserData: "a secret"})}
		if shown := (view.Presenter{Reader: c.reader}).FullTask(task, nil); (shown.UserData != "") != c.reads {
			t.Errorf("%+v reads %q of %v", c.reader, shown.UserData, c.owner)
		}
	}
}

func TestASiteListsPoolsAndApprovesNone(t *testing.T) {
	t.Parallel()
	r := newSiteRig(t)
	const machines = "machines: [{name: a, serial: SER-A}, {name: b, serial: SER-B}]\n"
	r.has(r.apply(machines+"pools: [{name: one}, {name: two, machines: [b, a]}]", "").Notes, "lpmos pool approve two")
	before := r.index()
	r.apply(r.export(), "prune=true")
	if r.index() != before {
		t.Error("applying the export has changed something")
	}
	moved := machines + "pools: [{name: one, machines: [a]}, {name: two, machines: [b]}]"
	r.role = people.Operator
	r.refused(moved, "", 403, "only an admin")
	r.role = people.Admin
	r.refused(machines+"pools: [{name: one, machines: [c]}]", "", 400, "machine c not found")
	r.apply(moved, "")
	r.apply("machines: [{name: c, serial: SER-A}]\npools: [{name: one, machines: [c]}]", "prune=true")
	if m, _ := r.machine("c"); m.PoolState() != fleet.PoolListed || m.Membership.Pool != "one" {
		t.Errorf("the machine is %+v", m.Membership)
	}
}

func TestADiskThatLeftIsFoundAndNeedsAPerson(t *testing.T) {
	t.Parallel()
	r := newSiteRig(t)
	used := wire.Disk{Name: "sdb", Serial: "S4EVNX0R", SizeBytes: 1e12, Contents: wire.Contents{Table: "gpt"}}
	for boot, disks := range [][]wire.Disk{{used}, nil} {
		r.do(fleet.ReportMachine{NewID: "m-1", BootID: fmt.Sprint(boot), MAC: "52:54:00:00:00:01", Inventory: wire.Inventory{Version: wire.InventoryVersion, System: wire.System{Serial: "web-1"}, Disks: disks}})
	}
	operator := batchRack{T: t, server: r.server}.as("olga", people.Operator)
	operator.ask("GET /disks?id=s4evnx0r", "", 200, `"name":"web-1","gone":true`)
	operator.ask("GET /machines?select=S4EVNX0R", "", 200, `"machines":[]`, "was last seen in machine web-1")
	operator.ask("GET /machines?select=needs:you", "", 200, "disk S4EVNX0R went missing without being erased")
	operator.ask("POST /machines/web-1/accept-missing-disks", plain.JSON(types.MissingDisks{Disks: []wire.DiskID{used.ID()}}), 200, "disk S4EVNX0R was removed")
	operator.ask("GET /machines?select=needs:you", "", 200, `"machines":[]`)
}

// The machine may have been allocated and installed after the backup.
func TestAfterARestoreAPoolReviewCallsNoDiskBlank(t *testing.T) {
	r := rackWithFreeMachine(t)
	r.propose(fleet.PutCluster{Cluster: fleet.Cluster{ID: "c-1"}})
	r.propose(fleet.RaiseEpoch{Reason: "restored from a backup"})
	review := string(r.ask("GET /pools/lab/review", "", 200))
	if strings.Contains(review, `"blank"`) || !strings.Contains(review, `"contents_text":"may be in use`) {
		t.Errorf("got %s, want a disk that may be in use", review)
	}
}
