package backup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func backupOf(t testing.TB, s *fleet.State) ([]byte, Info) {
	t.Helper()
	var b bytes.Buffer
	info := Info{Node: "n1", Term: 3, Created: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)}
	info.describe(s)
	info, err := writeBackup(&b, info, s.Snapshot())
	if err != nil {
		t.Fatal(err)
	}
	return b.Bytes(), info
}

func TestABackupHoldsTheStateToTheByte(t *testing.T) {
	t.Parallel()
	for seed := range 5 {
		s := consensustest.Fleet(t, seed, seed)
		file, wrote := backupOf(t, s)
		info, got, err := ReadPlain(bytes.NewReader(file))
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if info != wrote {
			t.Errorf("seed %d: it says %+v, it was written as %+v", seed, info, wrote)
		}
		var want, read bytes.Buffer
		if errors.Join(s.Snapshot().Write(&want), got.Snapshot().Write(&read)) != nil || want.String() != read.String() {
			t.Fatalf("seed %d: the state in it is another", seed)
		}
		if info.StateSHA256 != fmt.Sprintf("%x", sha256.Sum256(want.Bytes())) || info.SHA256 != fmt.Sprintf("%x", sha256.Sum256(file)) || info.Bytes != int64(len(file)) {
			t.Errorf("seed %d: its sums are %+v", seed, info)
		}
	}
}

func TestANodeBacksUpWhatItHasAcknowledged(t *testing.T) {
	t.Parallel()
	n := consensustest.Node(t)
	consensustest.Propose[*fleet.Cluster](t, n, fleet.PutCluster{Cluster: fleet.Cluster{ID: "c1"}})
	consensustest.Propose[*fleet.Node](t, n, fleet.PutNode{Node: fleet.Node{ID: "a", Name: "a", RegionID: "dc1"}})
	var file bytes.Buffer
	wrote, err := Write(context.Background(), n, &file)
	if err != nil {
		t.Fatal(err)
	}
	info, s, err := ReadPlain(bytes.NewReader(file.Bytes()))
	if err != nil {
		t.Fatal(err)
	}
	if s.Node("a") == nil || info != wrote || info.Node != n.ID() || info.Cluster != "c1" || info.Epoch != 1 || info.Term == 0 || info.Created.IsZero() {
		t.Errorf("the backup is %+v, written as %+v", info, wrote)
	}
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := Write(context.Background(), n, &file); !errors.Is(err, consensus.ErrNotReady) {
		t.Errorf("closed, it says %v", err)
	}
}

func TestBackupWithoutAMajorityIsMarked(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		c := consensustest.NewCluster(t, 3, nil)
		consensustest.Propose[*fleet.Cluster](t, c.Nodes[0], fleet.PutCluster{Cluster: fleet.Cluster{ID: "c1"}})
		check := func(unconfirmed bool) {
			t.Helper()
			var file bytes.Buffer
			if _, err := Write(t.Context(), c.Nodes[0], &file); err != nil {
				t.Fatal(err)
			}
			info, _, err := ReadPlain(bytes.NewReader(file.Bytes()))
			if err != nil || info.Unconfirmed != unconfirmed || info.Cluster != "c1" || info.Version != 1 {
				t.Errorf("the backup is %+v: %v", info, err)
			}
		}
		check(false)
		if err := errors.Join(c.Stop(0), c.Stop(1), c.Stop(2)); err != nil {
			t.Fatal(err)
		}
		c.Start(0) // alone, so it cannot learn how much of its log is committed
		check(true)
	})
}

// damage corrupts a file in a realistic way.
func damage(rng *rand.Rand, whole []byte) (what string, b []byte) {
	// Every other time the first or the last line is hit, which are the shortest.
	at := rng.IntN(len(whole))
	switch rng.IntN(4) {
	case 0:
		at = rng.IntN(bytes.IndexByte(whole, '\n') + 1)
	case 1:
		at = len(whole) - 1 - rng.IntN(int(backupEndBytes))
	}
	b = bytes.Clone(whole)
	switch rng.IntN(8) {
	case 0:
		return fmt.Sprintf("cut at byte %d", at), b[:at]
	case 1:
		b[at] ^= 1 << rng.IntN(8)
		return fmt.Sprintf("bit of byte %d flipped", at), b
	case 2:
		b[at] ^= byte(1 + rng.IntN(255))
		return fmt.Sprintf("byte %d altered", at), b
	case 3:
		return fmt.Sprintf("byte %d taken out", at), append(b[:at], whole[at+1:]...)
	case 4:
		return fmt.Sprintf("byte %d doubled", at), append(append(b[:at], whole[at]), whole[at:]...)
	case 5:
		end := at + 1 + rng.IntN(len(whole)-at)
		return fmt.Sprintf("bytes %d to %d doubled", at, end), append(append(b[:end], whole[at:end]...), whole[end:]...)
	case 6:
		return "bytes behind it", append(b, whole[at:]...)
	default:
		end := at + 1 + rng.IntN(len(whole)-at)
		clear(b[at:end])
		return fmt.Sprintf("bytes %d to %d zero", at, end), b
	}
}

func TestNoByteOfABackupMayBeAnother(t *testing.T) {
	t.Parallel()
	damageBackups(t, 100)
}

func damageBackups(t *testing.T, rounds int) {
	whole, _ := backupOf(t, consensustest.Fleet(t, 3, 2))
	rng := rand.New(rand.NewPCG(1, 17))
	refuse := func(what string, b []byte) {
		t.Helper()
		if bytes.Equal(b, whole) {
			return // a zero byte made zero, or a byte doubled next to an equal one and cut again
		}
		if _, s, err := ReadPlain(bytes.NewReader(b)); s != nil || !errors.Is(err, ErrUnusable) {
			t.Errorf("%s: it is taken, or says only: %v", what, err)
		}
	}
	for range rounds {
		what, b := damage(rng, whole)
		refuse(what, b)
	}
	refuse("nothing", nil)
	refuse("one byte behind it", append(bytes.Clone(whole), '\n'))
	refuse("there twice", append(bytes.Clone(whole), whole...))
	refuse("its last line twice", append(bytes.Clone(whole), whole[len(whole)-int(backupEndBytes):]...))
	for i := range whole { // every byte of the first and the last line
		if i < bytes.IndexByte(whole, '\n')+1 || i >= len(whole)-int(backupEndBytes) {
			b := bytes.Clone(whole)
			b[i] ^= 0x20 // the case of a letter
			refuse(fmt.Sprintf("byte %d altered", i), b)
		}
	}
}

func TestABackupThatCannotBeUsedSaysWhy(t *testing.T) {
	t.Parallel()
	s := consensustest.Fleet(t, 2, 1)
	whole, _ := backupOf(t, s)
	// headed is the backup with a different first line and a valid checksum.
	headed := func(change func(m map[string]any)) []byte {
		head, rest, _ := bytes.Cut(whole[:len(whole)-int(backupEndBytes)], []byte("\n"))
		var m map[string]any
		if err := json.Unmarshal(head, &m); err != nil {
			t.Fatal(err)
		}
		change(m)
		head, err := json.Marshal(m)
		if err != nil {
			t.Fatal(err)
		}
		return withEnd(append(append(head, '\n'), rest...))
	}
	for _, tc := range []struct {
		what, says string
		file       []byte
	}{
		{"a picture", "was not created by lpmos backup", []byte("\x89PNG\r\n\x1a\nIHDR")},
		{"cut", "was truncated", whole[:len(whole)-9]},
		{"its first line alone", "is truncated", whole[:bytes.IndexByte(whole, '\n')+1]},
		{"appended", "extra data appended", append(bytes.Clone(whole), "more"...)},
		{"altered", "checksum mismatch", append([]byte(strings.Replace(string(whole[:200]), `"n1"`, `"n2"`, 1)), whole[200:]...)},
		{"newer", "newer version of lpmos (format version 2)", headed(func(m map[string]any) { m["version"] = 2 })},
		{"no version", "invalid format version 0", headed(func(m map[string]any) { delete(m, "version") })},
		{"encrypted", `unsupported encryption "age"`, headed(func(m map[string]any) { m["encryption"] = "age" })},
		{"packed otherwise", `unsupported compression "xz"`, headed(func(m map[string]any) { m["packing"] = "xz" })},
		{"another index", "contents do not match the header", headed(func(m map[string]any) { m["index"] = 1 })},
		{"another cluster", "contents do not match the header", headed(func(m map[string]any) { m["cluster"] = "c9" })},
		{"no state", "snapshot", withEnd(bytes.Clone(whole[:bytes.IndexByte(whole, '\n')+1]))},
	} {
		_, got, err := ReadPlain(bytes.NewReader(tc.file))
		if got != nil || !errors.Is(err, ErrUnusable) || !strings.Contains(err.Error(), tc.says) {
			t.Errorf("%s: it says %v", tc.what, err)
		}
	}
	if _, _, err := ReadPlain(bytes.NewReader(headed(func(map[string]any) {}))); err != nil {
		t.Errorf("with a first line written anew, but the same: %v", err)
	}
}

func FuzzReadBackup(f *testing.F) {
	whole, _ := backupOf(f, consensustest.Fleet(f, 1, 1))
	f.Add(whole)
	f.Add(whole[:len(whole)-int(backupEndBytes)])
	f.Add([]byte("{\"format\":\"lpmos-backup\",\"version\":1,\"packing\":\"zstd\",\"encryption\":\"\"}\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		// As is, and with a valid checksum, to reach the code after that check.
		for _, file := range [][]byte{b, withEnd(bytes.Clone(b))} {
			info, s, err := ReadPlain(bytes.NewReader(file))
			if (s == nil) == (err == nil) {
				t.Fatalf("state %v, error %v", s, err)
			}
			if err != nil && !errors.Is(err, ErrUnusable) {
				t.Fatalf("the error is no refusal: %v", err)
			}
			if err == nil && info.Index != s.Index() {
				t.Fatalf("it says %+v of a state at entry %d", info, s.Index())
			}
		}
	})
}

// withEnd gives the bytes a last line that fits them.
func withEnd(b []byte) []byte {
	sum := sha256.Sum256(b)
	return append(b, backupEnd(int64(len(b)), sum[:])...)
}
