package luks

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"strconv"
)

// A header begins with two copies of the metadata, each a binary part and then JSON. The keyslots follow.
const (
	metadataBytes = 16 << 10
	binaryBytes   = 4096
	keyslotsAt    = 2 * metadataBytes
	keyslotBytes  = 258048 // stripes × keyBytes, rounded up to 4096
)

// Byte offsets in the binary part.
const (
	sizeAt      = 8
	sequenceAt  = 16
	checksumAlg = 72
	saltAt      = 104
	uuidAt      = 168
	uuidBytes   = 40
	ownOffsetAt = 256
	checksumAt  = 448
)

const (
	primaryMagic   = "LUKS\xba\xbe\x00\x02"
	secondaryMagic = "SKUL\xba\xbe\x00\x02"
	cipherName     = "aes-xts-plain64"
	stripes        = 4000 // the only number that cryptsetup accepts
	iterations     = 1000 // the least that it accepts
	noteType       = "lpmos"
)

type object = map[string]any

// HeaderOptions describe a header.
type HeaderOptions struct {
	Bytes int // where the data begins; what the Slots leave is room for later ones
	UUID  string
	Slots []Slot
	// Note is JSON that ReadNote returns without a key. It may be nil.
	Note json.RawMessage
}

// Header returns the bytes that go before the volume's data. The volume reaches to the end of its device, so it grows
// with it.
func (v *Volume) Header(o HeaderOptions) ([]byte, error) {
	if o.Bytes < keyslotsAt+len(o.Slots)*keyslotBytes {
		return nil, fmt.Errorf("%d keyslots do not fit into a LUKS2 header of %d bytes", len(o.Slots), o.Bytes)
	}
	header := make([]byte, o.Bytes)
	keyslots, tokens, slotIDs := object{}, object{}, []string{}
	for i, slot := range o.Slots {
		id := strconv.Itoa(i)
		described, err := v.putKeyslot(header, keyslotsAt+i*keyslotBytes, slot.Passphrase)
		if err != nil {
			return nil, err
		}
		keyslots[id] = described
		slotIDs = append(slotIDs, id)
		if slot.Clevis != nil {
			tokens[strconv.Itoa(len(tokens))] = object{"type": "clevis", "keyslots": []string{id}, "jwe": slot.Clevis}
		}
	}
	if o.Note != nil {
		tokens[strconv.Itoa(len(tokens))] = object{"type": noteType, "keyslots": []string{}, "note": o.Note}
	}
	salt := random(sha256.Size)
	digest, err := pbkdf2.Key(sha256.New, string(v.key), salt, iterations, sha256.Size)
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(object{
		"keyslots": keyslots,
		"tokens":   tokens,
		"segments": object{"0": object{
			"type": "crypt", "offset": strconv.Itoa(o.Bytes), "size": "dynamic", "iv_tweak": "0",
			"encryption": cipherName, "sector_size": v.cipher.sector,
		}},
		"digests": object{"0": object{
			"type": "pbkdf2", "keyslots": slotIDs, "segments": []string{"0"},
			"hash": "sha256", "iterations": iterations, "salt": salt, "digest": digest,
		}},
		"config": object{"json_size": strconv.Itoa(metadataBytes - binaryBytes), "keyslots_size": strconv.Itoa(o.Bytes - keyslotsAt)},
	})
	if err != nil {
		return nil, err
	}
	if len(text) >= metadataBytes-binaryBytes { // a zero byte has to follow
		return nil, fmt.Errorf("the LUKS2 metadata of %d bytes is too large", len(text))
	}
	putMetadata(header, 0, primaryMagic, o.UUID, text)
	putMetadata(header, metadataBytes, secondaryMagic, o.UUID, text)
	return header, nil
}

// putKeyslot stores the volume key under a passphrase, and returns the keyslot's description.
func (v *Volume) putKeyslot(header []byte, at int, passphrase string) (object, error) {
	salt := random(sha256.Size)
	key, err := pbkdf2.Key(sha256.New, passphrase, salt, iterations, keyBytes)
	if err != nil {
		return nil, err
	}
	material := splitKey(v.key)
	newXTS(key, 512).encrypt(material, 0)
	copy(header[at:], material)
	return object{
		"type": "luks2", "key_size": keyBytes,
		"af":  object{"type": "luks1", "stripes": stripes, "hash": "sha256"},
		"kdf": object{"type": "pbkdf2", "hash": "sha256", "iterations": iterations, "salt": salt},
		"area": object{
			"type": "raw", "offset": strconv.Itoa(at), "size": strconv.Itoa(keyslotBytes),
			"encryption": cipherName, "key_size": keyBytes,
		},
	}, nil
}

// splitKey spreads a key over stripes that are all needed to restore it (LUKS1 specification 1.2.3, section 2.4).
func splitKey(key []byte) []byte {
	material := random(stripes * keyBytes)
	sum := make([]byte, keyBytes)
	for stripe := range stripes - 1 {
		subtle.XORBytes(sum, sum, material[stripe*keyBytes:])
		diffuse(sum)
	}
	subtle.XORBytes(material[(stripes-1)*keyBytes:], sum, key)
	return material
}

// diffuse replaces each piece by the hash of its number and itself.
func diffuse(b []byte) {
	for at := 0; at < len(b); at += sha256.Size {
		numbered := binary.BigEndian.AppendUint32(nil, uint32(at/sha256.Size))
		hash := sha256.Sum256(append(numbered, b[at:at+sha256.Size]...))
		copy(b[at:], hash[:])
	}
}

func putMetadata(header []byte, at int, magic, uuid string, text []byte) {
	be := binary.BigEndian
	b := header[at : at+metadataBytes]
	copy(b, magic)
	be.PutUint64(b[sizeAt:], metadataBytes)
	be.PutUint64(b[sequenceAt:], 1)
	copy(b[checksumAlg:], "sha256")
	copy(b[saltAt:], random(uuidAt-saltAt))
	copy(b[uuidAt:uuidAt+uuidBytes], uuid)
	be.PutUint64(b[ownOffsetAt:], uint64(at))
	copy(b[binaryBytes:], text)
	checksum := sha256.Sum256(b)
	copy(b[checksumAt:], checksum[:])
}
