package released

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/backup"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// visit records for each field reachable from v whether it has a value anywhere.
func visit(v reflect.Value, set map[string]bool, seen map[uintptr]bool) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() && !seen[v.Pointer()] {
			seen[v.Pointer()] = true
			visit(v.Elem(), set, seen)
		}
	case reflect.Slice, reflect.Map:
		for _, element := range v.Seq2() {
			visit(element, set, seen)
		}
	case reflect.Struct:
		if !strings.Contains(v.Type().PkgPath(), "lpmos") {
			return
		}
		for field, value := range v.Fields() {
			name := v.Type().String() + "." + field.Name
			empty := value.IsZero() || (value.Kind() == reflect.Slice || value.Kind() == reflect.Map) && value.Len() == 0
			set[name] = set[name] || !empty
			visit(value, set, seen)
		}
	}
}

// fieldsOf returns the names of the stored fields that have a value somewhere in the state, and of those that do not.
func fieldsOf(s *fleet.State) (withValue, empty []string) {
	set := map[string]bool{}
	visit(reflect.ValueOf(s), set, map[uintptr]bool{})
	for _, name := range slices.Sorted(maps.Keys(set)) {
		if set[name] {
			withValue = append(withValue, name)
		} else {
			empty = append(empty, name)
		}
	}
	return withValue, empty
}

func TestEveryStoredFieldIsStillRead(t *testing.T) {
	t.Parallel()
	eachRelease(t, func(t *testing.T, r release) {
		_, s := readBackup(t, r.unpack(t))
		withValue, _ := fieldsOf(s)
		for _, name := range without(strings.Fields(string(read(t, r.file("-fields.txt")))), withValue) {
			t.Errorf("%s had a value and is no longer read; if only its Go name changed, rename it in %s", name, r.file("-fields.txt"))
		}
	})
}

// recomputed matches what may differ once rules have run: text that is neither hashed nor read by a
// rule, compressed bytes (their tasks are compared unpacked), and the term.
var recomputed = regexp.MustCompile(`\.(logs\.text|plan\.(notes|warnings)|past\.packed|leader\.term)$`)

// records groups the values of a snapshot by kind. It leaves out the history after the index,
// because a node that starts adds to it.
func records(t *testing.T, snapshot []byte, index uint64) map[string]any {
	kinds := map[string]any{}
	add := func(kind string, v any) {
		list, _ := kinds[kind].([]any)
		kinds[kind] = append(list, v)
	}
	for _, line := range slices.Collect(bytes.Lines(snapshot))[1:] {
		var r struct {
			Kind  string
			Value map[string]any
		}
		check(t, json.Unmarshal(line, &r))
		switch {
		case r.Kind == "done":
			for _, command := range r.Value["deeds"].([]any) {
				if command.(map[string]any)["i"].(float64) <= float64(index) {
					add(r.Kind, command)
				}
			}
		case r.Kind != "audit" || r.Value["index"].(float64) <= float64(index):
			add(r.Kind, r.Value)
		}
	}
	return kinds
}

// sameState compares a state with one that the release wrote to a file.
func sameState(t *testing.T, dir, file string, s *fleet.State, free *regexp.Regexp) {
	t.Helper()
	var header struct{ Index uint64 }
	check(t, json.NewDecoder(bytes.NewReader(read(t, dir+"/state.jsonl"))).Decode(&header))
	var now bytes.Buffer
	check(t, s.Snapshot().Write(&now))
	was, is := records(t, read(t, dir+"/"+file), header.Index), records(t, now.Bytes(), header.Index)
	// What a starting node adds to the audit is also a change for the webhooks.
	hadChanges, _ := was["change"].([]any)
	hasChanges, _ := is["change"].([]any)
	is["change"] = hasChanges[:min(len(hasChanges), len(hadChanges))]
	kept(t, "state", was, is, free)
	check(t, audit.Verify(s.AuditTrail()))
}

func sameTasks(t *testing.T, dir string, s *fleet.State, free *regexp.Regexp) {
	t.Helper()
	now, err := json.Marshal(s.Tasks())
	check(t, err)
	kept(t, "tasks", decode(t, read(t, dir+"/tasks.json")), decode(t, now), free)
}

func decrypt(t *testing.T, dir string) *io.SectionReader {
	file := bytes.NewReader(read(t, dir+"/state.backup"))
	plain, err := backup.Decrypt(file, file.Size(), backup.Passphrase("correct horse battery staple"))
	check(t, err)
	return plain
}

func readBackup(t *testing.T, dir string) (backup.Info, *fleet.State) {
	info, s, err := backup.ReadPlain(decrypt(t, dir))
	check(t, err)
	return info, s
}

func TestTheDataDirectoryKeepsEveryValue(t *testing.T) {
	t.Parallel()
	eachRelease(t, func(t *testing.T, r release) {
		dir := r.unpack(t)
		s := stateOf(open(t, dir+"/data/raft"))
		sameState(t, dir, "state.jsonl", s, recomputed)
		sameTasks(t, dir, s, recomputed)
	})
}

func TestTheBackupKeepsEveryValue(t *testing.T) {
	t.Parallel()
	eachRelease(t, func(t *testing.T, r release) {
		dir := r.unpack(t)
		info, s := readBackup(t, dir)
		sameState(t, dir, "state.jsonl", s, nil)
		sameTasks(t, dir, s, nil)

		_, err := consensus.Restore(consensus.Restoring{Dir: dir + "/new", NodeID: s.Leader().NodeID, Term: info.Term, Created: info.Created, State: s, By: "ann", Logger: quiet})
		check(t, err)
		sameState(t, dir, "restored.jsonl", stateOf(open(t, dir+"/new")), recomputed)
	})
}

func TestTheBackupKeepsItsHeader(t *testing.T) {
	t.Parallel()
	eachRelease(t, func(t *testing.T, r release) {
		dir := r.unpack(t)
		var was any
		check(t, json.NewDecoder(decrypt(t, dir)).Decode(&was))
		info, _ := readBackup(t, dir)
		now, err := json.Marshal(info)
		check(t, err)
		kept(t, "header", was, decode(t, now), nil)
	})
}
