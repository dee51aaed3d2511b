package types

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// AuditLine is a line of an export. The sentence of a record with a kind follows the record's hash, which
// does not cover it. So every line is hashed up to its hash, whatever its age.
type AuditLine struct {
	audit.Record
	What string `json:"what"`
	// WhatHash shows an edit of the sentence, even to a version that words the record differently.
	WhatHash string `json:"what_hash"`
}

func SentenceHash(recordHash, sentence string) string {
	sum := sha256.Sum256([]byte(recordHash + sentence))
	return hex.EncodeToString(sum[:])
}

// Stored returns the record of a line that was read, with the sentence that the line gives it, if any.
func (l *AuditLine) Stored() (*audit.Record, error) {
	r := l.Record
	r.What = l.What
	isWorded := r.Kind != "" && l.What != ""
	if (isWorded || l.WhatHash != "") && l.WhatHash != SentenceHash(r.Hash, l.What) {
		return nil, fmt.Errorf("audit log verification failed at record %d (%.100q): the record was altered", r.Seq, l.What)
	}
	return &r, nil
}
