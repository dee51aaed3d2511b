package fleet

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// The tests of this package reach far more refusals than random commands do. So the corpus of a release is the
// commands that its tests apply, with the results that the release gives when it replays them.

var corpusFile = flag.String("corpus", "", "record the commands of all tests in this new file (make record-release)")

// A replay computes a digest after every entry, so the tests that fill a table to its limit are cut short.
const (
	maxRecordedEntries = 150
	maxRecordedBytes   = 1 << 20
)

// recordedLog holds the commands of one rig.
type recordedLog struct {
	test    string
	entries []corpusEntry
	bytes   int
}

var recorded struct {
	sync.Mutex
	logs []*recordedLog
}

func (r *rig) record(c Command) {
	if *corpusFile == "" {
		return
	}
	recorded.Lock()
	defer recorded.Unlock()
	if r.log == nil {
		r.log = &recordedLog{test: "a property test"}
		if r.t != nil {
			r.log.test = r.t.Name()
		}
		recorded.logs = append(recorded.logs, r.log)
	}
	entry, err := c.Encode()
	if err != nil {
		return // such a command cannot be in a log
	}
	r.log.bytes += len(entry)
	if len(r.log.entries) < maxRecordedEntries && r.log.bytes < maxRecordedBytes {
		r.log.entries = append(r.log.entries, corpusEntry{Entry: string(entry), Index: r.index})
	}
}

var numbers = regexp.MustCompile(`\d+`)

// addsOutcome reports whether a command of the log has an outcome that is not in seen yet, and adds it. An outcome is
// the level, the type of command, and its refusal or the kinds of its events. Most tests share their outcomes.
func (log *recordedLog) addsOutcome(seen map[string]bool) bool {
	before := len(seen)
	s := NewState()
	for _, e := range log.entries {
		c, err := DecodeCommand([]byte(e.Entry))
		if err != nil {
			return false // such a command stops a node
		}
		_, events, err := s.Apply(max(e.Index, s.Index()+1), c)
		kinds := map[string]bool{}
		for _, event := range events {
			kinds[string(event.Type)] = true
		}
		seen[fmt.Sprint(s.level, commandType(c.Body), numbers.ReplaceAllString(fmt.Sprint(err), ""), kinds)] = true
	}
	return len(seen) > before
}

// withResults applies the log to an empty state. The test's own results do not count, because a test may have
// changed its state in other ways.
func (log *recordedLog) withResults() (corpusLog, error) {
	s := NewState()
	for i := range log.entries {
		e := &log.entries[i]
		cmds, err := DecodeEntry([]byte(e.Entry))
		if err != nil {
			return corpusLog{}, fmt.Errorf("%s: %w", log.test, err)
		}
		e.Index = max(e.Index, s.Index()+1)
		s.ApplyAll(e.Index, cmds, func(_ Command, _ any, err error) { e.Refusals = append(e.Refusals, ErrorCode(err)) })
		e.Digest = releasedDigest(s.Snapshot())[:6]
	}
	var snapshot bytes.Buffer
	err := s.Snapshot().Write(&snapshot)
	return corpusLog{Name: log.test, Entries: log.entries, Snapshot: snapshot.String()}, err
}

func writeCorpus(name string) error {
	var packed bytes.Buffer
	packer, err := zstd.NewWriter(&packed, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	if err != nil {
		return err
	}
	slices.SortFunc(recorded.logs, func(a, b *recordedLog) int {
		return cmp.Or(cmp.Compare(len(a.entries), len(b.entries)), strings.Compare(a.test, b.test))
	})
	seen := map[string]bool{}
	for _, log := range recorded.logs {
		if !log.addsOutcome(seen) {
			continue
		}
		complete, err := log.withResults()
		if err != nil {
			return err
		}
		if err := json.NewEncoder(packer).Encode(complete); err != nil {
			return err
		}
	}
	if err := packer.Close(); err != nil {
		return err
	}
	// The corpus of a release never changes, so an existing file is an error.
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = file.Write(packed.Bytes())
	return errors.Join(err, file.Close())
}
