package fleet

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strconv"
)

// commandVersion is the only format of commands that a release has written. A changed rule needs
// a new Level, not a new format.
const commandVersion = 3

// ErrOldFormat reports a log entry or snapshot from before the first release.
var ErrOldFormat = errors.New("written by a development build older than any release; start with an empty data directory")

// envelope is a command as the log stores it.
type envelope struct {
	Version int    `json:"v"`
	Type    string `json:"type"`
	Command
	Data any `json:"data"`
}

// An entry is the JSON of one command, or several commands that are committed together and
// applied in order: this mark, then "LENGTH:JSON" for each.
const several = '#'

// EncodeEntry returns the log entry for the commands.
func EncodeEntry(cmds []Command) (_ []byte, err error) {
	if len(cmds) == 0 {
		return nil, errors.New("encode log entry: no commands")
	}
	encoded := make([][]byte, len(cmds))
	for i, c := range cmds {
		if encoded[i], err = c.Encode(); err != nil {
			return nil, err
		}
	}
	return JoinEntry(encoded), nil
}

// JoinEntry returns the log entry for one or more encoded commands.
func JoinEntry(encoded [][]byte) []byte {
	if len(encoded) == 1 {
		return encoded[0]
	}
	parts := [][]byte{{several}}
	for _, raw := range encoded {
		parts = append(parts, fmt.Appendf(nil, "%d:", len(raw)), raw)
	}
	return bytes.Join(parts, nil)
}

// DecodeEntry reads what EncodeEntry wrote. See DecodeCommand for errors.
func DecodeEntry(b []byte) ([]Command, error) {
	if len(b) == 0 || b[0] != several {
		c, err := DecodeCommand(b)
		if err != nil {
			return nil, err
		}
		return []Command{c}, nil
	}
	var out []Command
	for rest := b[1:]; len(rest) > 0; {
		digits, after, ok := bytes.Cut(rest, []byte{':'})
		n, err := strconv.Atoi(string(digits))
		if !ok || err != nil || n < 1 || n > len(after) || strconv.Itoa(n) != string(digits) {
			return nil, fmt.Errorf("decode log entry: command %d has no length", len(out)+1)
		}
		c, err := DecodeCommand(after[:n])
		if err != nil {
			return nil, fmt.Errorf("command %d: %w", len(out)+1, err)
		}
		out, rest = append(out, c), after[n:]
	}
	if len(out) < 2 {
		return nil, errors.New("decode log entry: a batch has fewer than two commands")
	}
	return out, nil
}

// Encode returns the command as the log stores it.
func (c Command) Encode() ([]byte, error) {
	name := commandType(c.Body)
	if name == "" {
		return nil, fmt.Errorf("encode %T: unknown command type", c.Body)
	}
	c.At = c.At.UTC()
	return json.Marshal(envelope{Version: commandVersion, Type: name, Command: c, Data: c.Body})
}

// DecodeCommand reads one command. It returns ErrUnknownCommand for a type, version or level
// that this build does not know.
func DecodeCommand(b []byte) (Command, error) {
	name, err := typeOf(b)
	if err != nil {
		return Command{}, err
	}
	body := reflect.New(reflect.TypeOf(bodies[name]))
	e := envelope{Data: body.Interface()}
	if err := json.Unmarshal(b, &e); err != nil {
		return Command{}, fmt.Errorf("decode log entry %s: %w", name, err)
	}
	if body.Elem().IsZero() && !bytes.Contains(b, []byte(`"data":`)) {
		return Command{}, fmt.Errorf("decode log entry %s: missing data", name)
	}
	e.At, e.Body = e.At.UTC(), body.Elem().Interface().(Body)
	if raise, ok := e.Body.(RaiseLevel); ok && raise.Level > Level {
		return Command{}, fmt.Errorf("%w (level %d)", ErrUnknownCommand, raise.Level)
	}
	return e.Command, nil
}

// commandStart is how Encode begins every command.
var commandStart = fmt.Appendf(nil, `{"v":%d,"type":"`, commandVersion)

// typeOf returns the type of an encoded command. Reading it off the start saves parsing the JSON twice,
// which is most of what a commit costs.
func typeOf(b []byte) (string, error) {
	rest, usual := bytes.CutPrefix(b, commandStart)
	if name, _, _ := bytes.Cut(rest, []byte{'"'}); usual && bodies[string(name)] != nil {
		return string(name), nil
	}
	var e envelope
	switch err := json.Unmarshal(b, &e); {
	case err != nil:
		return "", fmt.Errorf("decode log entry: %w", err)
	case bodies[e.Type] == nil || e.Version > commandVersion:
		return "", fmt.Errorf("%w (type %q version %d)", ErrUnknownCommand, e.Type, e.Version)
	case e.Version < commandVersion:
		return "", fmt.Errorf("log entry of version %d: %w", e.Version, ErrOldFormat)
	}
	return e.Type, nil
}
