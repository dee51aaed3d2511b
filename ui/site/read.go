package site

import (
	"fmt"
	"io"
	"os"
	"reflect"
	"strings"
	"unicode/utf8"

	"github.com/lpmos/lpmos/agent/plain/textfile"
	"github.com/lpmos/lpmos/agent/plain/yamlfile"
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
	var files listing
	for _, path := range paths {
		if err := files.add(path); err != nil {
			return nil, err
		}
	}
	var inputs []Input
	room := int64(MaxBytes)
	for _, name := range files.read {
		in, err := readInput(name, stdin, room+1)
		if err != nil {
			return nil, err
		}
		inputs, room = append(inputs, in), room-int64(len(in.Data))
		if room < 0 || len(inputs) > MaxFiles {
			return nil, fmt.Errorf("adding %s exceeds the site configuration limit of %d MiB or %d files", in.Name, MaxBytes>>20, MaxFiles)
		}
	}
	s, err := Parse(inputs...)
	if err != nil {
		return nil, err
	}
	s.Gaps = append(s.Gaps, files.gaps()...)
	return s, nil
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
		s.refuse(s.PlaceOf(twice.Path), "%s is already declared at %s", twice.What, s.PlaceOf(twice.FirstPath))
	}
	if len(s.mistakes) == 0 && reflect.ValueOf(s.Site).IsZero() {
		s.refuse(s.PlaceOf(""), "the site configuration is empty; run lpmos export to generate a starting point")
	}
	if len(s.mistakes) > 0 {
		return nil, s.mistakes
	}
	return s, nil
}

// parse adds the documents of one file.
func (s *Source) parse(name, text string) {
	if tool := textfile.EncryptedWith([]byte(text)); tool != "" {
		s.refuse(Place{name, 1, 1}, "%s", stillEncrypted("this file", tool))
		return
	}
	if !s.checkCharacters(name, text) || !s.hasRoomFor(dashedMachines(text), Place{name, 1, 1}) {
		return
	}
	roots, fault := yamlfile.Parse(text)
	before := s.kindsRead
	for _, root := range roots {
		decoder{s, name}.site(root)
	}
	if s.kindsRead == before {
		s.Gaps = append(s.Gaps, Gap{name, "contains no configuration; add content, or remove the file"})
	}
	if fault != nil {
		s.refuse(Place{name, fault.Line, fault.Column}, "%s", fault.Text)
	}
}

// checkCharacters refuses what YAML does not allow anywhere.
func (s *Source) checkCharacters(name, text string) bool {
	at := strings.IndexFunc(text, func(r rune) bool { return r == '\r' || yamlfile.IsControl(r) })
	if at < 0 {
		return true
	}
	r, _ := utf8.DecodeRuneInString(text[at:])
	lineStart := strings.LastIndex(text[:at], "\n") + 1
	place := Place{name, strings.Count(text[:at], "\n") + 1, utf8.RuneCountInString(text[lineStart:at]) + 1}
	s.refuse(place, `remove the control character %U, or escape it as \u%04X in double quotes`, r, r)
	return false
}
