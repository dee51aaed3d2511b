package site

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"github.com/lpmos/lpmos/ui/textfile"
)

// The folders of a site that hold what it refers to. Their YAML files are no part of it.
const (
	FilesFolder   = "files"
	SecretsFolder = "secrets"
)

// Input is one file of a site.
type Input struct {
	Name string
	Data []byte
}

// Read reads a site from files and directories; - is stdin.
func Read(paths []string, stdin io.Reader) (*Source, error) {
	var inputs []Input
	room := int64(MaxBytes)
	for _, path := range paths {
		names, err := filesAt(path)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			in, err := readInput(name, stdin, room+1)
			if err != nil {
				return nil, err
			}
			inputs, room = append(inputs, in), room-int64(len(in.Data))
			if room < 0 || len(inputs) > MaxFiles {
				return nil, fmt.Errorf("with %s the site is too large: it may have %d MiB in %d files", in.Name, MaxBytes>>20, MaxFiles)
			}
		}
	}
	return Parse(inputs...)
}

func readInput(name string, stdin io.Reader, most int64) (Input, error) {
	if name == "-" {
		data, err := io.ReadAll(io.LimitReader(stdin, most))
		return Input{"stdin", data}, err
	}
	f, err := os.Open(name)
	if err != nil {
		return Input{}, err
	}
	defer func() { _ = f.Close() }()
	data, err := io.ReadAll(io.LimitReader(f, most))
	return Input{name, data}, err
}

// filesAt returns a file itself, or the YAML files in and below a directory.
func filesAt(path string) ([]string, error) {
	info, err := os.Stat(path)
	if path == "-" || err != nil || !info.IsDir() {
		return []string{path}, nil // opening it says what is wrong
	}
	names, err := filesBelow(path, 0)
	if err == nil && len(names) == 0 {
		err = fmt.Errorf("the directory %s has no *.yaml or *.yml files", path)
	}
	return names, err
}

// filesBelow follows links: machines that were skipped in silence would be pruned.
func filesBelow(dir string, depth int) (names []string, err error) {
	const maxDepth = 16
	if depth > maxDepth {
		return nil, fmt.Errorf("%s is more than %d directories deep; look for a link that leads back", dir, maxDepth)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		name, path := entry.Name(), filepath.Join(dir, entry.Name())
		if strings.HasPrefix(name, ".") || name == FilesFolder || name == SecretsFolder {
			continue
		}
		isDir := entry.IsDir()
		if entry.Type()&fs.ModeSymlink != 0 {
			info, err := os.Stat(path)
			isDir = err == nil && info.IsDir()
		}
		if isDir {
			below, err := filesBelow(path, depth+1)
			if err != nil {
				return nil, err
			}
			names = append(names, below...)
		} else if slices.Contains([]string{".yaml", ".yml"}, strings.ToLower(filepath.Ext(name))) {
			names = append(names, path)
		}
	}
	return names, nil
}

// Parse reads the files of a site strictly. What is wrong in their YAML is returned as Mistakes.
func Parse(inputs ...Input) (*Source, error) {
	s := &Source{places: map[string]Place{}}
	for _, in := range inputs {
		text, err := textfile.DecodeAnySize(in.Name, in.Data)
		if err != nil {
			return nil, err
		}
		s.places[""] = Place{in.Name, 1, 1}
		s.parse(in.Name, text)
	}
	for _, twice := range s.DeclaredTwice() {
		s.refuse(s.PlaceOf(twice.Path), "%s is declared twice; it is also at %s", twice.What, s.PlaceOf(twice.FirstPath))
	}
	if len(s.mistakes) == 0 && reflect.ValueOf(s.Site).IsZero() {
		s.refuse(s.PlaceOf(""), "the site is empty; lpmos export writes one to begin with")
	}
	if len(s.mistakes) > 0 {
		return nil, s.mistakes
	}
	return s, nil
}

// parse adds the documents of one file.
func (s *Source) parse(name, text string) {
	if !s.checkCharacters(name, text) {
		return
	}
	documents := yaml.NewDecoder(strings.NewReader(text))
	for {
		var document yaml.Node
		err := documents.Decode(&document)
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			s.refuseSyntax(name, text, err)
			return
		}
		for _, root := range document.Content {
			decoder{s, name}.site(root)
		}
	}
}

// checkCharacters refuses what YAML does not allow anywhere, because the parser cannot tell the line.
func (s *Source) checkCharacters(name, text string) bool {
	at := strings.IndexFunc(text, func(r rune) bool { return r != '\n' && r != '\t' && !isPrintable(r) })
	if at < 0 {
		return true
	}
	r, _ := utf8.DecodeRuneInString(text[at:])
	lineStart := strings.LastIndex(text[:at], "\n") + 1
	place := Place{name, strings.Count(text[:at], "\n") + 1, utf8.RuneCountInString(text[lineStart:at]) + 1}
	s.refuse(place, `remove the control character %U, or write it as \u%04X between double quotes`, r, r)
	return false
}

// isPrintable is false for what YAML forbids, and for what some readers take for the end of a line.
func isPrintable(r rune) bool {
	isControl := r < ' ' || r >= 0x7f && r <= 0x9f
	return !isControl && r != 0x2028 && r != 0x2029 && r != 0xfffe && r != 0xffff
}

// refuseSyntax names the likely cause, since the parser's own words seldom do.
func (s *Source) refuseSyntax(name, text string, err error) {
	fault, ok := errors.AsType[*yaml.LoadError](err)
	if !ok {
		s.refuse(Place{name, 1, 1}, "this is not valid YAML: %v", err)
		return
	}
	at := Place{name, max(1, fault.Mark.Line), max(1, fault.Mark.Column)}
	lines := strings.Split(text, "\n")
	for _, number := range []int{at.Line, fault.ContextMark.Line, at.Line - 1} {
		if number < 1 || number > len(lines) {
			continue
		}
		if column, cause := leftInLine(lines[number-1]); cause != "" {
			s.refuse(Place{name, number, column}, "%s", cause)
			return
		}
	}
	if strings.Contains(fault.Message, "unknown anchor") { // it would quote a password that begins with *
		s.refuse(at, "no anchor has this name; put a text that begins with * between quotes")
		return
	}
	context := ""
	if begun := fault.ContextMark.Line; begun > 0 && begun != at.Line {
		context = fmt.Sprintf(" %s that begins in line %d", fault.ContextMsg, begun)
	}
	s.refuse(at, "this is not valid YAML: %s%s; check the indentation and the quotes", fault.Message, context)
}

// leftInLine finds what editors, merges and pasting leave in a line.
func leftInLine(line string) (column int, cause string) {
	if strings.HasPrefix(line, "<<<<<<<") || strings.HasPrefix(line, "=======") || strings.HasPrefix(line, ">>>>>>>") {
		return 1, "this is the mark of a merge conflict; resolve it first"
	}
	if strings.HasPrefix(line, "```") {
		return 1, "this is the fence of a Markdown code block; remove it"
	}
	if key, _, found := strings.Cut(line, ":\u00a0"); found {
		return utf8.RuneCountInString(key) + 2, "a no-break space (U+00A0) follows this colon; type the line again"
	}
	for i, r := range line {
		switch {
		case r == '\t':
			return i + 1, "this line is indented with a tab, which YAML does not allow; use spaces"
		case textfile.Lookalike(r) != "":
			return i + 1, "this line begins with " + textfile.Lookalike(r) + "; type it again"
		case r != ' ' && r != '-':
			return 0, ""
		}
	}
	return 0, ""
}
