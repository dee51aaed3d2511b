package api_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestALongListCostsFewEntriesAndDoesWhatItsDryRunSaid(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	node, s := recordGallery(t)
	answer(t, s, "PUT", machinesURL+"two-cards", `{"macs":["02:01:00:00:00:01","02:01:00:00:00:02"]}`, 200)
	const n = 2500
	var list strings.Builder
	list.WriteString("name,mac,ip\nfirst,02:01:00:00:00:01,\n")
	for i := range n {
		fmt.Fprintf(&list, "n%d,02:00:00:00:%02x:%02x,10.1.%[2]d.%[3]d\n", i, i>>8, i&255)
	}
	list.WriteString("second,02:01:00:00:00:02,\nweb-1,02:01:00:00:00:03,\n")
	send := func(query string, entries, audited int) (got types.HostImport) {
		t.Helper()
		node.Cluster.View(func(st *fleet.State) { entries, audited = entries+int(st.Index()), audited+len(st.AuditTrail()) })
		w := call(s, "POST", machinesURL+"import"+query, list.String(), "Content-Type", "text/csv")
		if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil || w.Code != 200 {
			t.Fatalf("%d %v: %.500s", w.Code, err, w.Body)
		}
		node.Cluster.View(func(st *fleet.State) {
			if int(st.Index()) != entries || len(st.AuditTrail()) != audited {
				t.Errorf("%d entries and %d audit records, want %d and %d", st.Index(), len(st.AuditTrail()), entries, audited)
			}
		})
		for i := range got.Rows {
			got.Rows[i].MachineID = ""
		}
		return got
	}
	dry, first, again := send("?dry_run=true", 0, 0), send("?rename=true", 3, 3), send("", 3, 0)
	if !reflect.DeepEqual(dry.Rows, first.Rows) {
		t.Error("the dry run differs")
	}
	if first.Added != n || first.Changed != 1 || first.Refused != 2 || again.Unchanged != n+1 {
		t.Errorf("%d added, %d changed, %d refused, then %d unchanged", first.Added, first.Changed, first.Refused, again.Unchanged)
	}
}

func TestALongListIsRenumberedInOneImport(t *testing.T) {
	t.Parallel()
	_, s := recordGallery(t)
	const n = fleet.MaxEdits + 200
	rotated := func(by int, lastNote string) string {
		var list strings.Builder
		list.WriteString("name,mac,ip,note")
		for i := range n {
			place := (i + by) % n
			fmt.Fprintf(&list, "\nn%d,02:00:00:00:%02x:%02x,10.1.%d.%d,", place, i>>8, i&255, place>>8, place&255)
		}
		return list.String() + lastNote
	}
	importList(t, s, "", rotated(0, ""))
	if got := importList(t, s, "", rotated(1, strings.Repeat("long ", 2000))); got.Refused != n || !strings.Contains(got.Rows[0].Problem, "machine n1199, whose row was rejected") {
		t.Errorf("%d are refused, the first because %s", got.Refused, got.Rows[0].Problem)
	}
	dry, done := importList(t, s, "?dry_run=true", rotated(1, "")), importList(t, s, "?rename=true", rotated(1, ""))
	if !reflect.DeepEqual(dry.Rows, done.Rows) {
		t.Error("the dry run differs")
	}
	if again := importList(t, s, "?rename=true", rotated(1, "")); done.Changed != n || again.Unchanged != n {
		t.Errorf("%d changed, and then %d unchanged", done.Changed, again.Unchanged)
	}
}
