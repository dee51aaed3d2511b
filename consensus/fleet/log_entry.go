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
	Data json.RawMessage `json:"data"`
}

// An entry is the JSON of one command, or several commands that are committed together and
// applied in order: this mark, then "LENGTH:JSON" for each.
const several = '#'

// EncodeEntry returns the log entry for the commands.
func EncodeEntry(cmds []Command) ([]byte, error) {
	switch len(cmds) {
	case 0:
		return nil, errors.New("encode log entry: no commands")
	case 1:
		return cmds[0].Encode()
	}
	out := []byte{several}
	for _, c := range cmds {
		raw, err := c.Encode()
		if err != nil {
			return nil, err
		}
		out = fmt.Appendf(out, "%d:%s", len(raw), raw)
	}
	return out, nil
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
		return nil, fmt.Errorf("encode %T: not in the table of commands", c.Body)
	}
	data, err := json.Marshal(c.Body)
	if err != nil {
		return nil, fmt.Errorf("encode %s: %w", name, err)
	}
	c.At = c.At.UTC()
	return json.Marshal(envelope{Version: commandVersion, Type: name, Command: c, Data: data})
}

// DecodeCommand reads one command. It returns ErrUnknownCommand for a type, version or level
// that this build does not know.
func DecodeCommand(b []byte) (Command, error) {
	var e envelope
	if err := json.Unmarshal(b, &e); err != nil {
		return Command{}, fmt.Errorf("decode log entry: %w", err)
	}
	switch {
	case bodies[e.Type] == nil || e.Version > commandVersion:
		return Command{}, fmt.Errorf("%w (type %q version %d)", ErrUnknownCommand, e.Type, e.Version)
	case e.Version < commandVersion:
		return Command{}, fmt.Errorf("log entry of version %d: %w", e.Version, ErrOldFormat)
	}
	body := reflect.New(reflect.TypeOf(bodies[e.Type]))
	if err := json.Unmarshal(e.Data, body.Interface()); err != nil {
		return Command{}, fmt.Errorf("decode log entry %s: %w", e.Type, err)
	}
	e.At, e.Body = e.At.UTC(), body.Elem().Interface().(Body)
	if raise, ok := e.Body.(RaiseLevel); ok && raise.Level > Level {
		return Command{}, fmt.Errorf("%w (level %d)", ErrUnknownCommand, raise.Level)
	}
	return e.Command, nil
}

// commandType returns the name of a body in the log, or "".
func commandType(b Body) string { return commandTypes[reflect.TypeOf(b)] }

var commandTypes = func() map[reflect.Type]string {
	names := map[reflect.Type]string{}
	for name, body := range bodies {
		names[reflect.TypeOf(body)] = name
	}
	return names
}()
