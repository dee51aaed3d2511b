package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/itchyny/gojq"
)

// JQWriter stands in for standard output under --jq. It applies the expression to each JSON document as soon as
// that is complete, so a stream works like a single result.
type JQWriter struct {
	ctx  context.Context
	code *gojq.Code
	out  io.Writer

	pending []byte // the beginning of the next document
	err     error  // the first one, since not every command checks its writes
}

// NewJQWriter refuses an expression that cannot be compiled.
func NewJQWriter(ctx context.Context, expression string, out io.Writer) (*JQWriter, error) {
	code, err := compileJQ(expression)
	if err != nil {
		return nil, &Hinted{&UsageError{fmt.Errorf("--jq: %w; the command was not run", err)}, "enclose the expression in single quotes, as in --jq '.[].name'"}
	}
	return &JQWriter{ctx: ctx, code: code, out: out}, nil
}

func compileJQ(expression string) (*gojq.Code, error) {
	if strings.TrimSpace(expression) == "" {
		return nil, errors.New("the expression is empty")
	}
	query, err := gojq.Parse(expression)
	var misplaced *gojq.ParseError
	if errors.As(err, &misplaced) {
		return nil, fmt.Errorf("%w after %q", err, expression[:min(misplaced.Offset, len(expression))])
	}
	if err != nil {
		return nil, err
	}
	return gojq.Compile(query, gojq.WithEnvironLoader(os.Environ))
}

// Write takes any part of a sequence of JSON documents.
func (j *JQWriter) Write(b []byte) (int, error) {
	j.pending = append(j.pending, b...)
	for j.err == nil {
		documents := json.NewDecoder(bytes.NewReader(j.pending))
		documents.UseNumber() // sizes and indexes do not all fit into a float
		var document any
		err := documents.Decode(&document)
		switch {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return len(b), nil
		case err != nil:
			j.err = errNotJSON
		default:
			j.pending = j.pending[documents.InputOffset():]
			j.err = j.apply(document)
		}
	}
	return 0, j.err
}

var errNotJSON = errors.New("--jq: the output is not JSON")

func (j *JQWriter) apply(document any) error {
	results := j.code.RunWithContext(j.ctx, document)
	for {
		result, more := results.Next()
		if !more {
			return nil
		}
		if err, failed := result.(error); failed {
			return jqFailure(err)
		}
		if err := j.print(result); err != nil {
			return err
		}
	}
}

// jqFailure is nil for halt, which only ends the work on one document.
func jqFailure(err error) error {
	var halt *gojq.HaltError
	if errors.As(err, &halt) && halt.Value() == nil {
		return nil
	}
	if errors.Is(err, context.Canceled) {
		return err
	}
	return &Hinted{errors.New("--jq: " + strings.Map(Harmless, err.Error())),
		"the command ran and any changes were applied; only the output filter failed. Use --json to see the unfiltered output"}
}

// print writes a string without quotes, and anything else as JSON.
func (j *JQWriter) print(result any) error {
	text, isString := result.(string)
	if !isString {
		encoded, err := gojq.Marshal(result)
		if err != nil {
			return err
		}
		text = string(encoded)
	}
	if IsTerminal(j.out) {
		if !isString {
			text = IndentedJSON(text)
		}
		text = HarmlessLines(text)
	}
	_, err := fmt.Fprintln(j.out, text)
	return err
}

// Finish returns the command's own error, or else what went wrong with its output.
func (j *JQWriter) Finish(commandErr error) error {
	switch {
	case commandErr != nil:
		return commandErr
	case j.err == nil && len(bytes.TrimSpace(j.pending)) > 0:
		return errNotJSON
	}
	return j.err
}

// IndentedJSON returns anything but JSON unchanged.
func IndentedJSON(text string) string {
	var indented bytes.Buffer
	if json.Indent(&indented, []byte(text), "", "  ") != nil {
		return text
	}
	return indented.String()
}

// HarmlessLines is text that cannot control a terminal, with its lines and tabs.
func HarmlessLines(text string) string {
	return strings.Map(func(r rune) rune {
		if r == '\n' || r == '\t' {
			return r
		}
		return Harmless(r)
	}, text)
}
