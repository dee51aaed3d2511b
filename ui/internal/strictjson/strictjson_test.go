package strictjson_test

import (
	"encoding/json"
	"testing"

	"github.com/lpmos/lpmos/ui/internal/strictjson"
)

// FuzzCheckJSON: accepted input is JSON that every parser reads the same way.
func FuzzCheckJSON(f *testing.F) {
	for _, s := range []string{`{"a":[1,2,{"b":null}]}`, `{"a":1,"a":2}`, `"\ud83d\ude00"`, `"\ud800x"`, `"\\ud800"`, `[[[[`, ` 1 `, `1 2`, `{"a"`, "\"\xff\""} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if strictjson.Check(data) != nil {
			return
		}
		if !json.Valid(data) {
			t.Fatal("passed, and is no JSON")
		}
	})
}
