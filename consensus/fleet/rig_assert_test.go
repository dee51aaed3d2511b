package fleet

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

func wantSame[T any](t testing.TB, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

// wantReason expects an error that contains the reason, or no error if the reason is empty.
func wantReason(t testing.TB, what string, err error, reason string) {
	t.Helper()
	if (err == nil) != (reason == "") || !strings.Contains(fmt.Sprint(err), reason) {
		t.Errorf("%s: got error %v, want %q", what, err, reason)
	}
}

// answers applies a command on behalf of an actor, and checks the result as wantReason does.
func (r *rig) answers(by Origin, b Body, reason string) {
	r.t.Helper()
	c := r.command(b).AskedBy(by)
	_, events, err := r.apply(c)
	r.events = events
	wantReason(r.t, commandType(b)+" by "+by.Name, err, reason)
}

// ignores expects each command to succeed without any effect.
func (r *rig) ignores(bodies ...Body) {
	r.t.Helper()
	for _, b := range bodies {
		before := content(r.t, r.s)
		r.must(b)
		if len(r.events) > 0 || content(r.t, r.s) != before {
			r.t.Errorf("%T%+[1]v had an effect, with %d events; want none", b, len(r.events))
		}
	}
}

// auditOfKind returns the recent audit records of a kind, newest first.
func (r *rig) auditOfKind(kind string) (records []map[string]any) {
	for _, record := range r.s.Audit(200) {
		if record.Kind == kind {
			records = append(records, record.Values())
		}
	}
	return records
}

// wantAuditArgs checks arguments of the newest audit record of a kind. An absent argument counts as zero.
func (r *rig) wantAuditArgs(kind string, args audit.Args) {
	r.t.Helper()
	records := r.auditOfKind(kind)
	if len(records) == 0 {
		r.t.Fatalf("the audit has no record of kind %s", kind)
	}
	for name, want := range args {
		got := cmp.Or(records[0][name], reflect.Zero(reflect.TypeOf(want)).Interface())
		wantSame(r.t, name+" in "+kind, fmt.Sprint(got), fmt.Sprint(want))
	}
}

func actingAs(o Origin) Command { return Command{}.AskedBy(o) }
