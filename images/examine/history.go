package examine

import (
	"encoding/json"
	"io"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/agent/wire"
)

// HistoryFile has a line of JSON for each run of lpmos image prepare. It is in the image, so it travels with a file.
const HistoryFile = "etc/lpmos/prepared.jsonl"

// Every node stores the history, and anyone may have written the file.
const (
	maxRuns        = 16
	maxOptions     = 32
	maxOptionBytes = 1100
	maxTotalBytes  = 16 << 10 // of all options; no older run is read once this is reached
)

// History returns the latest runs that prepared an image, oldest first.
func History(image io.ReaderAt, size int64) []wire.PrepareRun {
	// Find would ask too much: a script may have left an image that cannot be prepared again.
	var sys System
	if sys.readPartitions(io.NewSectionReader(image, 0, size)) != nil || sys.findRoot() != nil {
		return nil
	}
	return parseHistory(Text(sys.Root.Files, HistoryFile))
}

var (
	sha256Hex   = lazyregexp.New(`^[0-9a-f]{64}$`)
	unprintable = lazyregexp.New(`[^ -~]`)
)

func parseHistory(text string) (runs []wire.PrepareRun) {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	total := 0
	for _, line := range slices.Backward(lines[max(len(lines)-maxRuns, 0):]) {
		var run wire.PrepareRun
		if total >= maxTotalBytes || json.Unmarshal([]byte(line), &run) != nil {
			continue
		}
		run.Script = disk.Clean(run.Script)
		if !sha256Hex.MatchString(run.ScriptSHA256) {
			run.Script, run.ScriptSHA256 = "", ""
		}
		run.Options = slices.Clone(run.Options[:min(len(run.Options), maxOptions)])
		for i, option := range run.Options {
			if len(option) > maxOptionBytes {
				option = option[:maxOptionBytes-3] + "..."
			}
			run.Options[i] = unprintable.ReplaceAllString(option, " ")
			total += len(option)
		}
		if len(run.Options) > 0 || run.Script != "" {
			runs = append(runs, run)
		}
	}
	slices.Reverse(runs)
	return runs
}
