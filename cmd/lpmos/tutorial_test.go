package main

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/images/bootimage"
)

// TestTheTutorial follows docs/tutorial.md at terminals, in a network of its own:
//
//   - In a console block, "$ " begins a command that has to succeed, and the lines below it are all
//     that the terminal may show. See asPattern for what may vary.
//   - "NAME$ " begins a command that keeps running in the terminal NAME, until the next one there. The
//     test goes on when it has printed the lines below it.
//   - A shown line such as "Type 4 to erase 4 disks: 4" is a question and its answer.
//   - A block that follows the words "as `FILE`:" is saved as that file.
func TestTheTutorial(t *testing.T) {
	testkit.Slow(t)
	testkit.Need(t, "ip", "ssh-keygen")
	testkit.NeedRoot(t) // of a user namespace, see TestMain
	if bootimage.Check() != nil {
		t.Skip("it needs the boot image: make build")
	}
	t.Parallel()
	followPage(t, "tutorial.md", t.TempDir(), func(line string) string { return line })
}

// followPage saves the page's files in dir. It passes each line of shell through wrap, and runs the result.
func followPage(t *testing.T, page, dir string, wrap func(line string) string) {
	steps := stepsOf(readPage(t, page))
	if len(steps) < 10 {
		t.Fatalf("only %d steps were found", len(steps))
	}
	err := enterOwnNetwork()
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	exports := ""
	running := map[string]*screen{}
	for _, s := range steps {
		switch {
		case s.file != "":
			err := os.WriteFile(filepath.Join(dir, s.file), []byte(s.shown), 0o600)
			if err != nil {
				t.Fatal(err)
			}
		case strings.HasPrefix(s.command, "export "):
			exports += s.command + "; "
		case s.terminal != "":
			if before := running[s.terminal]; before != nil {
				before.interrupt()
			}
			running[s.terminal] = startAtTerminal(t, dir, wrap("exec "+s.command))
			running[s.terminal].await(ctx, t, regexp.MustCompile(`^`+asPattern(s.shown)))
		default:
			follow := startAtTerminal(t, dir, wrap(exports+"exec "+s.command))
			for _, asked := range question.FindAllStringSubmatch(s.shown, -1) {
				follow.await(ctx, t, regexp.MustCompile(asPattern(asked[1])+`$`))
				follow.enter(asked[2] + "\n")
			}
			shows := follow.end(ctx, t)
			if !regexp.MustCompile(`^` + asPattern(s.shown) + `$`).MatchString(shows) {
				t.Errorf("$ %s\ndocs/%s has:\n%s\nbut the terminal shows:\n%s", s.command, page, s.shown, shows)
			}
		}
	}
}

// tutorialStep is a command with what it shows, or a file with its text.
type tutorialStep struct {
	terminal, command string
	file              string
	shown             string
}

var (
	codeBlock   = regexp.MustCompile("(?ms)(?:as `([\\w.]+)`:\n\n)?^```(\\w*)\n(.*?)^```$")
	commandLine = regexp.MustCompile(`^(\w*)\$ (.*)`)
	question    = regexp.MustCompile(`(?m)^(Type .*:) (\S+)$`)
	timeOfDay   = regexp.MustCompile(`\b\d\d:\d\d:\d\d\b`)
)

func stepsOf(page string) []tutorialStep {
	var steps []tutorialStep
	for _, block := range codeBlock.FindAllStringSubmatch(page, -1) {
		file, language, text := block[1], block[2], block[3]
		if language != "console" {
			if file != "" {
				steps = append(steps, tutorialStep{file: file, shown: text})
			}
			continue
		}
		for line := range strings.Lines(text) {
			command := commandLine.FindStringSubmatch(line)
			if command != nil {
				steps = append(steps, tutorialStep{terminal: command[1], command: command[2]})
			} else {
				steps[len(steps)-1].shown += line
			}
		}
	}
	return steps
}

// asPattern turns shown output into a regular expression. "…" stands for any text in its line or, if
// it is the whole line, for any number of lines. Times of day and the widths of columns may differ.
func asPattern(shown string) string {
	pattern := ""
	for line := range strings.Lines(shown) {
		line = strings.Join(strings.Fields(line), " ")
		if line == "…" {
			pattern += `(?:.*\n)*`
			continue
		}
		line = timeOfDay.ReplaceAllLiteralString(regexp.QuoteMeta(line), `\d\d:\d\d:\d\d`)
		pattern += ` *` + strings.NewReplacer("…", `.*`, " ", ` +`).Replace(line) + ` *\n`
	}
	return pattern
}

func TestWhatMayVaryInTheTutorial(t *testing.T) {
	t.Parallel()
	const shown = "a  b-…\n…\n12:00:00 1.5\n"
	for shows, want := range map[string]bool{
		"a b-1\n09:08:07 1.5\n": true, "a    b-\nx\ny\n09:08:07  1.5\n": true,
		"a c-1\n09:08:07 1.5\n": false, "a b-1\n09:08:07 105\n": false, "a b-1\n09:08:07 1.5\nmore\n": false, "a b-1\n": false,
	} {
		if regexp.MustCompile(`^`+asPattern(shown)+`$`).MatchString(shows) != want {
			t.Errorf("%q matches %q: want %t", shows, shown, want)
		}
	}
}

func readPage(t *testing.T, name string) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join("../../docs", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(page)
}
