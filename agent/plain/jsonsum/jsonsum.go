// Package jsonsum gives a stored JSON object a checksum, because a flipped bit often leaves valid JSON. The checksum is
// the object's last member, which releases up to 0.5.0 ignore.
package jsonsum

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
)

const (
	member     = `,"crc32":"`
	suffixSize = len(member) + len(`01234567"}`)
)

// Add adds the checksum to a compact JSON object that has at least one member.
func Add(object []byte) []byte {
	return withSum(bytes.TrimSuffix(object, []byte("}")))
}

func withSum(members []byte) []byte {
	return fmt.Appendf(nil, `%s%s%08x"}`, members, member, crc32.ChecksumIEEE(members))
}

// Has reports whether an object ends with a checksum, right or wrong.
func Has(text []byte) bool {
	text = bytes.TrimSpace(text)
	return len(text) > suffixSize && bytes.HasPrefix(text[len(text)-suffixSize:], []byte(member))
}

// Check verifies the checksum. An object without one passes: an older release wrote it, or the damage has hit only the
// name of the checksum. A truncated object passes too, and is no valid JSON.
func Check(text []byte) error {
	text = bytes.TrimSpace(text)
	if Has(text) && !bytes.Equal(text, withSum(text[:len(text)-suffixSize])) {
		return errors.New("checksum mismatch")
	}
	return nil
}

// Marshal is json.Marshal and Add.
func Marshal(v any) ([]byte, error) {
	object, err := json.Marshal(v)
	if err != nil || string(object) == "{}" {
		return object, err
	}
	return Add(object), nil
}

// Unmarshal is Check and json.Unmarshal.
func Unmarshal(text []byte, v any) error {
	if err := Check(text); err != nil {
		return err
	}
	return json.Unmarshal(text, v)
}
