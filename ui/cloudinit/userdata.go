// Package cloudinit checks first-boot files the way cloud-init will read them, before anything is
// erased. cloud-init silently ignores a bad file, and the machine comes up without users or network.
// Other programs' formats are accepted.
package cloudinit

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/ui/cloudinit/internal/pyyaml"
)

// headers are the prefixes by which cloud-init recognises user data, ignoring case. The longest match
// wins.
var headers = []string{"#cloud-config-archive", "#cloud-config-jsonp", "#cloud-config", "#include-once", "#include", "#!",
	"#cloud-boothook", "#part-handler", "#upstart-job", "## template: jinja"}

// known is the header that a text begins with; empty if there is none.
func known(text string) string {
	text = strings.ToLower(strings.TrimSpace(text[:min(len(text), 4096)]))
	for _, h := range headers {
		if strings.HasPrefix(text, h) {
			return h
		}
	}
	return ""
}

// Warning is a doubt about user data.
type Warning struct {
	Part int // of a MIME message or an archive, from 1; 0 if Text names none
	Line int // the one that Text names; 0 if it names none
	Text string
	// IsFatal says that the OS will not start with this file.
	IsFatal bool
}

// CheckUserData refuses what cloud-init cannot parse, and warns of what it would discard or misread.
func CheckUserData(text string) (warnings []Warning, err error) {
	m := merge(text)
	if m.err != nil {
		return nil, m.err
	}
	return m.warnings, nil
}

// partError is an error in a part of a MIME message or an archive.
type partError struct {
	part int
	error
}

func (e partError) Unwrap() error { return e.error }

// PartOf returns the number of the part that an error of CheckUserData names, or 0.
func PartOf(err error) int {
	inPart, _ := errors.AsType[partError](err)
	return inPart.part
}

// Searchable returns the user data followed by the text of its encoded parts, for those who search it for words.
func Searchable(userData string) string {
	return strings.Join(append([]string{userData}, merge(userData).decoded...), "\n")
}

// LostCharacter warns of the first character that could not be decoded, if there is one.
func LostCharacter(text string) []Warning {
	i := strings.Index(text, "\uFFFD")
	if i < 0 {
		return nil
	}
	line := strings.Count(text[:i], "\n") + 1
	return []Warning{{Line: line, Text: fmt.Sprintf("line %d: a character is corrupted because the file was not saved as UTF-8", line)}}
}

// isWindowsScript recognises the scripts of cloudbase-init.
var isWindowsScript = lazyregexp.New(`(?i)^\s*(#ps1|rem cmd|<powershell>|<script>)`).MatchString

var errFence = &Error{Line: 1, Column: 1, Text: "this line is a Markdown code fence: remove it and the closing fence on the last line"}

// checkUnknown is for text that cloud-init would ignore. It is refused where it was
// surely meant for cloud-init; other programs have formats of their own.
func checkUnknown(text string) ([]Warning, error) {
	trimmed := strings.TrimSpace(text)
	lower := strings.ToLower(trimmed[:min(len(trimmed), 100)])
	begins := func(with ...string) bool {
		return slices.ContainsFunc(with, func(w string) bool { return strings.HasPrefix(lower, w) })
	}
	switch {
	case begins("<!doctype", "<html"):
		return nil, &Error{Line: 1, Column: 1, Text: "this is a web page, not user data: download the raw file"}
	case begins("```"):
		return nil, errFence
	case isWindowsScript(trimmed):
		return nil, nil
	case begins("{") && strings.Contains(text, `"ignition"`):
		return nil, checkJSON(text)
	}
	if inside, err := base64.StdEncoding.DecodeString(strings.ReplaceAll(trimmed, "\n", "")); err == nil &&
		(known(string(inside)) != "" || bytes.HasPrefix(inside, []byte("\x1f\x8b"))) {
		return nil, &Error{Line: 1, Column: 1, Text: "the user data is base64-encoded: provide the decoded text"}
	}
	root, err := pyyaml.Parse(text)
	all := pyyaml.Entries(root)
	if err == nil {
		if pyyaml.Has(all, "variant") && pyyaml.Has(all, "version") {
			return []Warning{{Text: "this is a Butane config; convert it to Ignition first: butane FILE"}}, nil
		}
		if pyyaml.Has(all, "machine") || pyyaml.Has(all, "apiVersion") { // Talos
			return nil, nil
		}
	}
	meant := slices.ContainsFunc(all, func(e pyyaml.Entry) bool { return configKeys[e.Key] && e.Key != "version" })
	if meant || begins("#cloud", "# cloud-config", "cloud-config") {
		return nil, &Error{Line: 1, Column: 1, Text: "the first line must be exactly #cloud-config: cloud-init ignores everything without it"}
	}
	return []Warning{{Text: "no cloud-init header such as #cloud-config or #!/bin/sh was found, so cloud-init will ignore this user data"}}, nil
}

// checkJSON is for Ignition, whose machines do not start with JSON that is broken.
func checkJSON(text string) error {
	var syntax *json.SyntaxError
	if err := json.Unmarshal([]byte(text), new(any)); errors.As(err, &syntax) {
		before := text[:max(0, min(int(syntax.Offset)-1, len(text)))]
		return &Error{Line: strings.Count(before, "\n") + 1, Column: len(before) - strings.LastIndex(before, "\n"),
			Text: "invalid JSON: " + syntax.Error()}
	}
	return nil
}
