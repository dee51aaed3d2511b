package fleet

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// Released nodes must be able to read what this build writes: the same members with the same
// values, in the same framing.
func TestEntriesAreWrittenAsReleasesWroteThem(t *testing.T) {
	parts := func(entry []byte) (out []any) {
		rest, many := bytes.CutPrefix(entry, []byte("#"))
		for len(rest) > 0 {
			n := len(rest)
			if many {
				digits, after, _ := bytes.Cut(rest, []byte(":"))
				n, _ = strconv.Atoi(string(digits))
				rest = after
			}
			var v any
			if err := json.Unmarshal(rest[:n], &v); err != nil {
				t.Fatalf("%s: %v", entry, err)
			}
			out, rest = append(out, v), rest[n:]
		}
		return out
	}
	most := 0
	for _, entry := range readLog(t, "testdata/log-v3") {
		cmds, err := DecodeEntry(entry)
		if err != nil {
			t.Fatal(err)
		}
		most = max(most, len(cmds))
		if again, err := EncodeEntry(cmds); err != nil || !reflect.DeepEqual(parts(again), parts(entry)) {
			t.Errorf("%s\nis now written as\n%s (%v)", entry, again, err)
		}
	}
	if most < 2 {
		t.Error("no entry has several commands")
	}
}

func TestACommandSurvivesEncoding(t *testing.T) {
	c := Command{ID: `a"b\ü`, At: time.Date(2026, 1, 2, 3, 4, 5, 6, time.UTC), Retry: true, Since: 7, From: "socket",
		Actor: "ann", ActorID: "u-ann", ActorRole: people.Admin, ByToken: true, Body: DeleteTask{TaskID: `t","id":"x`}}
	raw, err := c.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if back, err := DecodeCommand(raw); err != nil || back != c {
		t.Errorf("%s is read as %+v (%v)", raw, back, err)
	}
}

func TestFormatsOlderThanAnyReleaseAreRefused(t *testing.T) {
	for _, v := range []string{"1", "2"} {
		if _, err := DecodeEntry([]byte(`{"v":` + v + `,"type":"put_node","data":{}}`)); !errors.Is(err, ErrOldFormat) {
			t.Errorf("entry of version %s: %v", v, err)
		}
		if _, err := Restore(strings.NewReader(`{"format":"lpmos-fleet","version":` + v + `}`)); !errors.Is(err, ErrOldFormat) {
			t.Errorf("snapshot of version %s: %v", v, err)
		}
	}
}
