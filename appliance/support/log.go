package support

import (
	"encoding/json"
	"io"
	"os"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// How much of the end of the log is kept.
const (
	LogLines = 5000
	logBytes = 8 << 20
)

var (
	// sender is what journalctl and syslog put before a line: time, host and program.
	sender    = lazyregexp.New(`^[\w:.+ -]{1,120} (lpmos|\(lpmos\)|systemd)\[\d+\]: `)
	attribute = lazyregexp.New(`^([\w.-]+|"[\w. -]+")=("(?:[^"\\]|\\.)*"|[^\s"]*)(?: |$)`)
	// lastWords are the lines of a node that fails or crashes. Calls are not: they show their arguments.
	lastWords = lazyregexp.New(`^((error|hint|panic|fatal error): |goroutine \d+ |\s+\S+\.go:\d+( \+0x\w+)?$)`)
)

// ReadLog reads the end of a log file, or of a pipe.
func ReadLog(file string) ([]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	_, _ = f.Seek(-logBytes, io.SeekEnd) // fails for a pipe or a shorter file, which is read from its start
	var previous []byte
	for {
		part, err := io.ReadAll(io.LimitReader(f, logBytes))
		if err != nil || len(part) < logBytes {
			return append(previous, part...), err
		}
		previous = part
	}
}

// AddLog adds the end of the node's log, in text or JSON format, or why there is none.
func (r *Report) AddLog(log []byte, err error) {
	if err != nil {
		r.Add("log", nil, err)
		return
	}
	lines := strings.FieldsFunc(string(log), func(r rune) bool { return r == '\n' || r == '\r' })
	lines = lines[max(0, len(lines)-LogLines):]
	list := newAllowList(logFields)
	for i, line := range lines {
		prefix := sender.FindString(line)
		if strings.Contains(prefix, " systemd[") {
			lines[i] = scrub(line)
		} else {
			lines[i] = scrub(prefix) + list.logLine(line[len(prefix):])
		}
	}
	r.Sections["log"] = lines
}

// logLine keeps records and last words. It omits anything else, such as the welcome with its setup code.
func (l allowList) logLine(line string) string {
	var record map[string]any
	switch {
	case lastWords.MatchString(line):
		return scrub(line)
	case strings.HasPrefix(line, "time="), strings.HasPrefix(line, "level="):
		return l.textRecord(line)
	case json.Unmarshal([]byte(line), &record) == nil && record["msg"] != nil:
		if out, err := json.Marshal(l.filter(record, false)); err == nil {
			return string(out)
		}
	}
	return omitted
}

// textRecord filters a line of slog's text handler, as far as it is well formed.
func (l allowList) textRecord(line string) string {
	var out []string
	for line != "" {
		m := attribute.FindStringSubmatch(line)
		if m == nil {
			out = append(out, omitted)
			break
		}
		name, value := m[1], m[2]
		switch text, err := strconv.Unquote(value); {
		case !l.names[name]:
			value = omitted
		case err == nil:
			value = strconv.Quote(scrub(text))
		default:
			value = scrub(value)
		}
		out = append(out, name+"="+value)
		line = line[len(m[0]):]
	}
	return strings.Join(out, " ")
}
