package audit

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
)

// Records form a chain: each holds its predecessor's hash and its own. The hash is the SHA-256 of
// the stored record's JSON from json.Marshal, without the last member, "hash". One hash kept
// elsewhere proves that nothing before it was changed.
//
// Lasting records outlive those around them, which leaves gaps. So each record also holds the hash
// of the last lasting one before it, its anchor, which carries the chain across a gap.

// Sum computes the record's Hash.
func (r Record) Sum() string {
	r.Hash = ""
	if r.Kind != "" {
		r.What = ""
	}
	sum := sha256.Sum256([]byte(plain.JSON(r)))
	return hex.EncodeToString(sum[:])
}

// NextAnchor is the anchor of the record that follows r.
func (r *Record) NextAnchor() string {
	if r.Lasting() {
		return r.Hash
	}
	return r.Anchor
}

// Unbroken returns the records after the last gap. Both lists have the oldest first.
func Unbroken(records []*Record) []*Record {
	for i := len(records) - 1; i > 0; i-- {
		if records[i].Seq != records[i-1].Seq+1 {
			return records[i:]
		}
	}
	return records
}

// Verify checks records, oldest first, and names the first that was altered, moved or follows one
// that was removed. The list may start in the middle of the chain.
func Verify(records []*Record) error {
	for _, r := range records {
		if err := r.Intact(); err != nil {
			return err
		}
	}
	return VerifyLinks(records)
}

// VerifyLinks allows a gap only where a node leaves one: before the newest MaxRecords records, and
// before any record that is not lasting.
func VerifyLinks(records []*Record) error {
	allLasting := true
	for i := 1; i < len(records); i++ {
		last, r := records[i-1], records[i]
		allLasting = allLasting && last.Lasting()
		mayFollowGap := allLasting && len(records)-i >= MaxRecords
		switch {
		case r.Seq > last.Seq+1 && mayFollowGap:
			if r.Anchor != last.Hash {
				return r.broken(fmt.Sprintf("its anchor does not match the preceding record %d", last.Seq))
			}
		case r.Seq != last.Seq+1:
			return r.broken(fmt.Sprintf("it follows record %d", last.Seq))
		case r.Prev != last.Hash:
			return r.broken("its previous-record hash does not match")
		}
	}
	return nil
}

func (r *Record) broken(why string) error {
	return fmt.Errorf("the audit log is broken at record %d (%s, log entry %d, %.100q): %s", r.Seq, r.At.Format(time.RFC3339), r.Index, r.Sentence(), why)
}

// Intact checks a record by itself. That is most of the work, and can run in parallel.
func (r *Record) Intact() error {
	switch {
	case r.Seq == 0:
		return r.broken("it has no sequence number")
	case r.Hash != r.Sum():
		return r.broken("it was modified")
	case r.Seq == 1 && r.Prev != "":
		return r.broken("it is the first record but has a previous-record hash")
	case r.Seq > 1 && r.Prev == "":
		return r.broken("its previous-record hash is missing")
	}
	return nil
}
