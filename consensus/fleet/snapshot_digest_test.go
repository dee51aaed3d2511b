package fleet

import (
	"bytes"
	"encoding/json"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// A node that starts from a snapshot must not look different from one that has applied the log.
func TestTheDigestFollowsTheLogAndSurvivesSnapshots(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	logs, err := filepath.Glob("testdata/log-*.jsonl")
	if err != nil || len(logs) == 0 {
		t.Fatal(logs, err)
	}
	for _, name := range logs {
		log, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		s, seen := NewState(), map[string]bool{}
		for line := range bytes.Lines(log) {
			commands, err := DecodeEntry(bytes.TrimSpace(line))
			if err != nil {
				t.Fatal(err)
			}
			s.ApplyAll(s.Index()+1, commands, func(Command, any, error) {})
			var stored bytes.Buffer
			if err := s.Snapshot().Write(&stored); err != nil {
				t.Fatal(err)
			}
			restored, err := Restore(&stored)
			digest := s.Snapshot().Digest()
			if err != nil || restored.Snapshot().Digest() != digest {
				t.Fatalf("%s, entry %d: a restored state has another digest (%v)", name, s.Index(), err)
			}
			if seen[digest] && !commands[0].Retry {
				t.Errorf("%s, entry %d does not change the digest", name, s.Index())
			}
			seen[digest] = true
		}
	}
}

// vary gives a value another content than the zero value has in JSON.
func vary(v reflect.Value) {
	switch {
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Unix(1, 0)))
	case v.Type() == reflect.TypeFor[netip.Prefix]():
		v.Set(reflect.ValueOf(netip.MustParsePrefix("10.0.0.0/8")))
	case v.Type() == reflect.TypeFor[json.RawMessage]():
		v.SetBytes([]byte("1"))
	case v.Kind() == reflect.String:
		v.SetString("x")
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(1)
	case v.CanUint():
		v.SetUint(1)
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	case v.Kind() == reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.Zero(v.Type().Key()), reflect.Zero(v.Type().Elem()))
	case v.Kind() == reflect.Struct:
		vary(v.Field(0))
	}
}

func TestTheDigestCoversEveryFieldOrExcusesIt(t *testing.T) {
	t.Parallel()
	for i, c := range collections {
		digestWith := func(record reflect.Value) string {
			sn := &Snapshot{records: make([][]any, len(collections))}
			sn.records[i] = []any{record.Interface()}
			return sn.Digest()
		}
		empty, err := c.decode([]byte(`{"id":"","packed":""}`))
		if err != nil {
			t.Fatal(err)
		}
		of := reflect.TypeOf(empty).Elem()
		for _, field := range reflect.VisibleFields(of) {
			if field.Anonymous || !field.IsExported() {
				continue
			}
			varied := reflect.New(of)
			vary(varied.Elem().FieldByIndex(field.Index))
			if counts := digestWith(varied) != digestWith(reflect.New(of)); counts == slices.Contains(c.excused, field.Name) {
				t.Errorf("%s.%s: it changes the digest: %t; excused are %q", c.kind, field.Name, counts, c.excused)
			}
		}
		for _, path := range c.excused {
			at := of
			for name := range strings.SplitSeq(path, ".") {
				for at.Kind() != reflect.Struct {
					at = at.Elem()
				}
				field, exists := at.FieldByName(name)
				if !exists {
					t.Fatalf("%s has no field %s", c.kind, path)
				}
				at = field.Type
			}
		}
	}
}

func TestTheDigestSeesWhoIsAnAdminAndChangesNothing(t *testing.T) {
	t.Parallel()
	one := withCompany(t).s
	one.evidence = []*Evidence{{Error: &wire.TaskError{Message: "excused"}}}
	before := snapshotOf(t, one)
	two, provider := one.Clone(), one.SSO()
	provider.Admins = []string{"everybody"}
	people.RestoreSSO(&two.Directory, &provider)
	if one.Snapshot().Digest() == two.Snapshot().Digest() {
		t.Error("states with different admins have one digest")
	}
	if !bytes.Equal(before, snapshotOf(t, one)) {
		t.Error("the digest has changed the state")
	}
}

// A map or list that is in no collection would be lost in a snapshot, and shared with the trial of a command.
func TestACloneSharesNoMapOrList(t *testing.T) {
	t.Parallel()
	s := NewState()
	s.audit, s.olderAudit, s.changes = make([]*audit.Record, 1), make([]*audit.Record, 1), make([]*Change, 1)
	s.evidence, s.certificates, s.approvals = make([]*Evidence, 1), make([]*EraseCertificate, 1), make([]time.Time, 1)
	s.ordered = make([]*Machine, 1)
	original, clone := reflect.ValueOf(s).Elem(), reflect.ValueOf(s.Clone()).Elem()
	for field := range original.Type().Fields() {
		isCollection := field.Type.Kind() == reflect.Map || field.Type.Kind() == reflect.Slice
		if isCollection && field.Name != "events" && original.FieldByIndex(field.Index).Pointer() == clone.FieldByIndex(field.Index).Pointer() {
			t.Errorf("State.%s needs a row in collections, and a list needs an element in this test", field.Name)
		}
	}
}
