package luks

import (
	"bytes"
	"crypto/aes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	peer "golang.org/x/crypto/xts"
)

func TestXTSAgreesWithXCrypto(t *testing.T) {
	t.Parallel()
	for range 200 {
		key, sector := random(keyBytes), []int{512, 4096}[rand.IntN(2)]
		off := rand.Int64N(1<<50) * int64(sector)
		plain := random(sector * (1 + rand.IntN(8)))
		judge, err := peer.NewCipher(aes.NewCipher, key)
		if err != nil {
			t.Fatal(err)
		}
		want := make([]byte, len(plain))
		for at := 0; at < len(plain); at += sector {
			judge.Encrypt(want[at:at+sector], plain[at:at+sector], uint64(off+int64(at))/512)
		}
		got, ours := bytes.Clone(plain), newXTS(key, sector)
		ours.encrypt(got, off)
		if !bytes.Equal(got, want) {
			t.Fatalf("with key %x, sectors of %d bytes at %d are encrypted differently", key, sector, off)
		}
		ours.decrypt(got, off)
		if !bytes.Equal(got, plain) {
			t.Fatalf("with key %x, sectors of %d bytes at %d do not decrypt", key, sector, off)
		}
	}
}

func TestRecoveryKeys(t *testing.T) {
	t.Parallel()
	seen, letters := map[string]bool{}, map[rune]bool{}
	for range 100 {
		key := NewRecoveryKey()
		if seen[key] || !IsRecoveryKey(key) {
			t.Fatalf("%q is repeated or invalid", key)
		}
		seen[key] = true
		for _, letter := range key {
			letters[letter] = true
		}
	}
	if len(letters) != len(recoveryLetters)+1 {
		t.Errorf("100 keys use %d different characters", len(letters))
	}
	valid := NewRecoveryKey()
	for _, text := range []string{"", valid[5:], valid + " cccc", "a" + valid[1:], strings.ReplaceAll(valid, " ", "-")} {
		if IsRecoveryKey(text) {
			t.Errorf("%q passes for a recovery key", text)
		}
	}
}

func TestAHeaderRefusesWhatDoesNotFit(t *testing.T) {
	t.Parallel()
	long := json.RawMessage(`"` + strings.Repeat("x", metadataBytes) + `"`)
	for _, o := range []HeaderOptions{{Bytes: 1 << 20, Slots: make([]Slot, 4)}, {Bytes: 1 << 20, Note: long}} {
		_, err := NewVolume(512).Header(o)
		if err == nil {
			t.Errorf("%d slots and a note of %d bytes were accepted", len(o.Slots), len(o.Note))
		}
	}
}

func TestASlotDoesNotPrintItsPassphrase(t *testing.T) {
	t.Parallel()
	slot := Slot{Passphrase: "secret"}
	if text := fmt.Sprintf("%v %+v %#v", slot, slot, slot); strings.Contains(text, "secret") {
		t.Error(text)
	}
}

func FuzzReadNote(f *testing.F) {
	const note = `{"task_id":"t"}`
	header, err := NewVolume(512).Header(HeaderOptions{Bytes: keyslotsAt, Note: json.RawMessage(note)})
	if err != nil || string(ReadNote(bytes.NewReader(header), 0)) != note {
		f.Fatalf("the note is not read back: %v", err)
	}
	f.Add(bytes.TrimRight(header[binaryBytes:metadataBytes], "\x00"))
	f.Add([]byte(`{"tokens":{"0":{"type":"lpmos"},"1":null}}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		changed := make([]byte, metadataBytes)
		copy(changed, primaryMagic)
		copy(changed[binaryBytes:], text)
		if found := ReadNote(bytes.NewReader(changed), 0); found != nil && !json.Valid(found) {
			t.Errorf("the note %q is not JSON", found)
		}
	})
}

func BenchmarkXTS(b *testing.B) {
	key, chunk := random(keyBytes), make([]byte, 4<<20)
	b.Run("lpmos", func(b *testing.B) {
		b.SetBytes(int64(len(chunk)))
		ours := newXTS(key, 512)
		for b.Loop() {
			ours.encrypt(chunk, 0)
		}
	})
	b.Run("x-crypto", func(b *testing.B) {
		b.SetBytes(int64(len(chunk)))
		judge, err := peer.NewCipher(aes.NewCipher, key)
		if err != nil {
			b.Fatal(err)
		}
		for b.Loop() {
			for at := 0; at < len(chunk); at += 512 {
				judge.Encrypt(chunk[at:at+512], chunk[at:at+512], uint64(at/512))
			}
		}
	})
}
