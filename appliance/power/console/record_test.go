package console

import (
	"strconv"
	"strings"
	"testing"
)

func TestAFullRecordBeginsWithSomethingWhole(t *testing.T) {
	t.Parallel()
	for _, unit := range []string{"日", "\x1b[1;44m"} {
		var r record
		r.add([]byte(strings.Repeat(unit, maxRecord/2) + "x"))
		before := r.end
		r.add([]byte("new"))
		if all := r.since(cursor{}); len(all) > maxRecord || !strings.HasPrefix(all, unit) || r.since(before) != "new" {
			t.Errorf("%d bytes from %.9q on, and %.9q is new", len(all), all, r.since(before))
		}
	}
}

func TestTheQuietestRecordsMakeRoom(t *testing.T) {
	t.Parallel()
	h, output := New(nil, nil), make([]byte, maxRecord)
	for i := range 150 {
		h.record(key{Machine: "busy"}, []byte("x"))
		h.record(key{Machine: strconv.Itoa(i)}, output)
	}
	if n := len(h.records.byKey); n != maxRecords/maxRecord || h.records.get(key{Machine: "0"}) != nil || len(h.records.get(key{Machine: "busy"}).output) != 150 {
		t.Errorf("%d records are kept, or the wrong ones", n)
	}
}
