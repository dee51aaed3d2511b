package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
)

// ClearLine erases the current line of a terminal (ECMA-48 EL).
const ClearLine = "\r\x1b[K"

// Terminal returns w if it is a terminal, or else nil.
func Terminal(w io.Writer) io.Writer {
	if IsTerminal(w) {
		return w
	}
	return nil
}

// Confirm has the user type the name, id or serial (what) of the thing at stake. untouched says what
// did not happen if the answer is wrong.
func Confirm(cmd *cobra.Command, prompt, what, untouched string, matches func(string) bool) error {
	answer, err := PromptLine(cmd, prompt)
	if err == nil && (answer == "" || !matches(answer)) {
		err = fmt.Errorf("the %s does not match; %s", what, untouched)
	}
	return err
}

// PromptLine asks for a line. One that is not ended with Enter counts as empty.
func PromptLine(cmd *cobra.Command, prompt string) (string, error) {
	_, _ = fmt.Fprint(Notes(cmd), prompt)
	answer, err := ReadLine(cmd.Context(), cmd.InOrStdin())
	if err != nil {
		_, _ = fmt.Fprintln(cmd.ErrOrStderr())
		answer = ""
	}
	return answer, cmd.Context().Err()
}

// ReadLine reads a line, unless ctx ends first.
func ReadLine(ctx context.Context, in io.Reader) (string, error) {
	return awaitLine(ctx, func() (string, error) { return bufio.NewReader(in).ReadString('\n') })
}

// awaitLine waits for a line until ctx ends. The reading goroutine then stays blocked, but the process
// is about to exit.
func awaitLine(ctx context.Context, next func() (string, error)) (string, error) {
	type result struct {
		line string
		err  error
	}
	read := make(chan result, 1)
	go func() {
		line, err := next()
		read <- result{strings.TrimSpace(line), err}
	}()
	select {
	case r := <-read:
		if errors.Is(r.err, io.EOF) {
			return r.line, fmt.Errorf("the input ended before a line was entered: %w", r.err)
		}
		return r.line, r.err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// Colourful reports whether to use colours: on a terminal, unless turned off (no-color.org).
func Colourful(w io.Writer) bool {
	return IsTerminal(w) && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
}

// Marked reports whether a secret begins with a byte-order mark, which cannot be seen or typed.
func Marked(secret string) bool {
	return strings.HasPrefix(secret, "\uFEFF") || strings.HasPrefix(secret, "\xff\xfe") || strings.HasPrefix(secret, "\xfe\xff")
}

// Transferred formats the progress of a transfer, with a bar if its size is known.
func Transferred(n, total uint64) string {
	if total == 0 {
		return Size(n)
	}
	const width = 20
	done := int(min(n, total) * width / total)
	return "[" + strings.Repeat("#", done) + strings.Repeat("-", width-done) + "] " + Size(n) + " of " + Size(total)
}
