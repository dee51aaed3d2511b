package console

import (
	"bytes"
	"container/list"
	"crypto/rand"
	"time"
	"unicode/utf8"
)

// Limits of what a node keeps, in bytes.
const (
	maxRecord   = 256 << 10
	maxRecords  = 32 << 20
	recordBytes = 512 // counted for each record besides its output
)

// key names a console.
type key struct {
	Machine string `json:"machine"`
	Source  string `json:"source"`
}

// cursor is how far a viewer has read.
type cursor struct {
	Record string `json:"record"`
	Offset int64  `json:"offset"`
}

// record is the latest output of one console.
type record struct {
	key     key
	end     cursor
	output  []byte
	written time.Time
}

// since returns what follows the cursor, or everything if the cursor is not within the record.
func (r *record) since(c cursor) string {
	if behind := r.end.Offset - c.Offset; c.Record == r.end.Record && behind >= 0 && behind <= int64(len(r.output)) {
		return string(r.output[len(r.output)-int(behind):])
	}
	return string(r.output)
}

// add appends filtered output. A full record loses its oldest quarter, up to a whole character or sequence.
func (r *record) add(output []byte) {
	r.output = append(r.output, output...)
	r.end.Offset += int64(len(output))
	r.written = time.Now()
	if len(r.output) <= maxRecord {
		return
	}
	cut := len(r.output) - maxRecord*3/4
	if i := bytes.LastIndexByte(r.output[:cut], esc); i >= cut-maxSequence {
		cut = i
	}
	for !utf8.RuneStart(r.output[cut]) {
		cut--
	}
	r.output = bytes.Clone(r.output[cut:])
}

// records keeps within maxRecords by dropping those that have been silent longest.
type records struct {
	byKey map[key]*list.Element
	order list.List // of *record, last written first
	bytes int
}

// get returns nil if nothing is recorded.
func (rs *records) get(k key) *record {
	if e := rs.byKey[k]; e != nil {
		return e.Value.(*record)
	}
	return nil
}

func (rs *records) add(k key, output []byte) {
	if rs.byKey[k] == nil {
		rs.byKey[k] = rs.order.PushFront(&record{key: k, end: cursor{Record: rand.Text()}})
		rs.bytes += recordBytes
	}
	rs.order.MoveToFront(rs.byKey[k])
	r := rs.get(k)
	rs.bytes -= cap(r.output)
	r.add(output)
	rs.bytes += cap(r.output)
	for rs.bytes > maxRecords {
		rs.remove(rs.order.Back())
	}
}

func (rs *records) remove(e *list.Element) {
	r := rs.order.Remove(e).(*record)
	delete(rs.byKey, r.key)
	rs.bytes -= recordBytes + cap(r.output)
}
