package api_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestAuditIsNewestFirst(t *testing.T) {
	_, s := newGallery(t)
	for range 3 {
		answer(t, s, "POST", "/api/v1/cluster/tokens", "", 201)
	}
	answer(t, s, "DELETE", "/api/v1/cluster/nodes/n-1", "", 204)
	var list types.AuditList
	w := call(s, "GET", "/api/v1/audit?limit=4", "")
	if err := json.Unmarshal(w.Body.Bytes(), &list); err != nil || len(list.Audit) != 4 {
		t.Fatalf("it answered %s (%v)", w.Body, err)
	}
	for i, want := range []string{"removed node n1", "node n2 became leader in term 5", "created join token j-3", "created join token j-2"} {
		if got := list.Audit[i]; !strings.Contains(got.What, want) {
			t.Errorf("record %d says %q, want %q", i, got.What, want)
		}
	}
	if got := list.Audit[0]; got.By != "anna" || got.Node != "n-1" || got.Index == 0 || got.At.IsZero() {
		t.Errorf("the newest record is %+v", got)
	}
	for _, limit := range []string{"0", "10001", "-1", "x"} {
		answer(t, s, "GET", "/api/v1/audit?limit="+limit, "", 400)
	}
}

// auditOf reads all pages of a query.
func auditOf(t *testing.T, s http.Handler, query string) (seqs []uint64, records []audit.Record) {
	t.Helper()
	for before := uint64(0); ; {
		var list types.AuditList
		w := call(s, "GET", fmt.Sprintf("/api/v1/audit?before=%d&%s", before, query), "")
		if err := json.Unmarshal(w.Body.Bytes(), &list); err != nil || w.Code != 200 {
			t.Fatalf("%s: it answered %s (%v)", query, w.Body, err)
		}
		for _, r := range list.Audit {
			seqs, records = append(seqs, r.Seq), append(records, r)
		}
		if before = list.NextBefore; before == 0 {
			return seqs, records
		}
	}
}

func TestAuditIsFilteredAndPaged(t *testing.T) {
	t.Parallel()
	node, s := newGallery(t)
	_, all := auditOf(t, s, "limit=10000")
	done := all[slices.IndexFunc(all, func(r audit.Record) bool { return r.Result == "completed" })]
	var m *fleet.Machine
	node.Cluster.View(func(st *fleet.State) { m = st.Machine(done.Machine) })
	check := func(query string, keep func(audit.Record) bool) {
		t.Helper()
		var want []uint64
		for _, r := range all {
			if keep(r) {
				want = append(want, r.Seq)
			}
		}
		if got, _ := auditOf(t, s, "limit=2&"+query); len(want) == 0 || !slices.Equal(got, want) {
			t.Errorf("%s: got records %v, want %v", query, got, want)
		}
	}
	itsOwn := func(r audit.Record) bool { return r.Machine == m.ID }
	check("", func(audit.Record) bool { return true })
	check("q=WAS+installed+"+done.Task+"+"+done.Disks[0], func(r audit.Record) bool {
		return r.Task == done.Task && strings.Contains(r.What, "was installed")
	})
	for _, key := range []string{m.ID, m.Name, m.IDs.MACs[0]} {
		check("machine="+key, itsOwn)
	}
	for _, query := range []string{"by=ann", "machine=nobody", "batch=none", "q=installed+nowhere"} {
		if got, _ := auditOf(t, s, query); len(got) > 0 {
			t.Errorf("%s: got records %v", query, got)
		}
	}

	answer(t, s, "DELETE", "/api/v1/machines/"+m.ID, "", 204)
	_, all = auditOf(t, s, "limit=10000")
	check("by=ANNA", func(r audit.Record) bool { return r.By == "anna" })
	check("machine="+m.ID, itsOwn)
	if got, _ := auditOf(t, s, "machine="+m.Name); !slices.Contains(got, done.Seq) {
		t.Errorf("the name of a forgotten machine finds %v, without its install %d", got, done.Seq)
	}
}

func TestAuditFindsEveryFormOfErase(t *testing.T) {
	t.Parallel()
	_, s := newGallery(t)
	want, _ := auditOf(t, s, "q=erasing")
	for _, word := range []string{"erase", "Erased"} {
		if got, _ := auditOf(t, s, "q="+word); len(got) == 0 || !slices.Equal(got, want) {
			t.Errorf("%s finds %v, and erasing %v", word, got, want)
		}
	}
}
