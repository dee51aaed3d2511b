package fleet

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"reflect"
	"strings"
)

// Checkpoint changes nothing. It marks the place in the log at which nodes compare their Digest.
type Checkpoint struct{}

func (Checkpoint) apply(*State, Command) (any, error) { return nil, nil }

// Digest is equal on all nodes that have applied the same log. It covers every field of every record, except
// those that collections excuses by name. Only nodes of one build compare digests, so it can change without a level.
func (sn *Snapshot) Digest() string {
	h := sha256.New()
	enc := json.NewEncoder(h)
	for i, c := range collections {
		for _, record := range sn.records[i] {
			v := reflect.New(reflect.TypeOf(record)).Elem()
			v.Set(reflect.ValueOf(record))
			for _, path := range c.excused {
				blank(v, path)
			}
			_ = enc.Encode([]any{c.kind, v.Interface()}) // Write encodes the same values
		}
	}
	return hex.EncodeToString(h.Sum(nil))
}

// blank clears the field at a path such as "Power.Logs". It copies what it passes through, which the state shares.
func blank(v reflect.Value, path string) {
	switch {
	case path == "":
		v.SetZero()
	case v.Kind() == reflect.Struct:
		name, rest, _ := strings.Cut(path, ".")
		blank(v.FieldByName(name), rest)
	case v.IsNil():
	case v.Kind() == reflect.Pointer:
		own := reflect.New(v.Type().Elem())
		own.Elem().Set(v.Elem())
		v.Set(own)
		blank(own.Elem(), path)
	default:
		v.Set(reflect.AppendSlice(reflect.Zero(v.Type()), v))
		for i := range v.Len() {
			blank(v.Index(i), path)
		}
	}
}
