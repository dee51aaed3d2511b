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
	"io"
	"mime"
	"mime/multipart"
	"mime/quotedprintable"
	"net/mail"
	"slices"
	"strings"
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
	Line int // the one that Text names; 0 if it names none
	Text string
}

// CheckUserData refuses what cloud-init would ignore, and warns of what it might.
func CheckUserData(text string) (warnings []Warning, err error) {
	warnings, err = checkUserData(text)
	if errors.Is(err, errTooMany) {
		return append(warnings, Warning{Text: notChecked + err.Error()}), nil
	}
	return warnings, err
}

func checkUserData(text string) (warnings []Warning, err error) {
	if strings.TrimSpace(text) == "" {
		return nil, nil
	}
	// cloud-init looks for this word, and for nothing else, to tell a MIME message.
	if strings.Contains(strings.ToLower(text[:min(len(text), 4096)]), "mime-version:") {
		return checkMIME(text)
	}
	header := known(text)
	if header == "" {
		return checkUnknown(text)
	}
	if strings.TrimLeft(text, " \t\r\n") != text {
		warnings = append(warnings, Warning{Text: fmt.Sprintf("there is whitespace before %q: older versions of cloud-init then ignore the whole file", header)})
	}
	more, err := checkPart(header, text)
	return append(warnings, more...), err
}

// checkPart checks a text of a kind that cloud-init knows.
func checkPart(header, text string) ([]Warning, error) {
	switch header {
	case "#cloud-config":
		return checkConfig(text)
	case "#cloud-config-archive":
		return checkArchive(text)
	case "## template: jinja":
		return checkTemplate(text)
	}
	return nil, nil
}

func checkConfig(text string) (warnings []Warning, err error) {
	root, err := parse(text)
	if err != nil {
		return nil, err
	}
	if k := kindOf(root); k != isMapping && k != isNothing {
		return nil, faultAt(root.at, "a cloud-config must be a mapping, such as hostname: web-1, but this is a %s", k)
	}
	for _, e := range entries(root) {
		if !configKeys[e.key] {
			warnings = append(warnings, Warning{Line: e.at.line, Text: fmt.Sprintf("line %d: cloud-init has no key %.60q, and ignores it", e.at.line, e.key)})
		}
	}
	return warnings, nil
}

// checkArchive checks each part of an archive.
func checkArchive(text string) (warnings []Warning, err error) {
	root, err := parse(text)
	if err != nil {
		return nil, err
	}
	if k := kindOf(root); k != isList {
		return nil, faultAt(positionOf(root), "an archive must be a list of parts, but this is a %s", k)
	}
	for i, item := range items(root) {
		content, kind := item, ""
		if all := entries(item); all != nil {
			content, _ = find(all, "content")
			if v, ok := find(all, "type"); ok {
				kind = scalar(v)
			}
		}
		inside := scalar(content)
		header := known(inside)
		guessed := kind == "" && header == ""
		if kind == "text/cloud-config" || guessed {
			header = "#cloud-config"
		}
		more, err := checkPart(header, inside)
		if guessed && err != nil { // the other parts count all the same
			more, err = append(more, Warning{Line: LineOf(err), Text: "cloud-init treats it as a cloud-config and ignores it: " + err.Error()}), nil
		}
		if warnings = append(warnings, of(i, more)...); err != nil {
			return warnings, fmt.Errorf("part %d: %w", i+1, err)
		}
	}
	return warnings, nil
}

func of(part int, warnings []Warning) []Warning {
	for i := range warnings {
		warnings[i].Text = fmt.Sprintf("part %d, %s", part+1, warnings[i].Text)
	}
	return warnings
}

// checkMIME looks into the parts of a message. Python reads messages that Go does not,
// so what cannot be read is no reason to refuse.
func checkMIME(text string) (warnings []Warning, err error) {
	msg, err := mail.ReadMessage(strings.NewReader(text))
	if err != nil {
		return []Warning{{Text: "this looks like a MIME message but cannot be read as one: " + err.Error()}}, nil
	}
	kind, params, err := mime.ParseMediaType(msg.Header.Get("Content-Type"))
	if err != nil || !strings.HasPrefix(kind, "multipart/") {
		return nil, nil //nolint:nilerr // one part, or of a kind that cloud-init has to say something about
	}
	parts := multipart.NewReader(msg.Body, params["boundary"])
	for i := 0; ; i++ {
		part, err := parts.NextRawPart()
		if errors.Is(err, io.EOF) && i > 0 {
			return warnings, nil
		}
		if err != nil {
			return append(warnings, Warning{Text: fmt.Sprintf("part %d of the MIME message cannot be read: %v", i+1, err)}), nil
		}
		kind, _, _ := mime.ParseMediaType(part.Header.Get("Content-Type"))
		body, err := io.ReadAll(decoded(part, part.Header.Get("Content-Transfer-Encoding")))
		if err != nil || bytes.HasPrefix(body, []byte("\x1f\x8b")) {
			continue
		}
		header := known(string(body))
		if kind == "text/cloud-config" {
			header = "#cloud-config"
		}
		more, err := checkPart(header, string(body))
		if warnings = append(warnings, of(i, more)...); err != nil {
			return warnings, fmt.Errorf("part %d: %w", i+1, err)
		}
	}
}

func decoded(r io.Reader, encoding string) io.Reader {
	switch strings.ToLower(encoding) {
	case "base64":
		return base64.NewDecoder(base64.StdEncoding, r)
	case "quoted-printable":
		return quotedprintable.NewReader(r)
	}
	return r
}

var errFence = &Error{1, 1, "this line belongs to the page that the text was copied from: remove it and the last line"}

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
		return nil, &Error{1, 1, "this is a web page, not user data: download the file itself"}
	case begins("```"):
		return nil, errFence
	case begins("#ps1", "rem cmd", "<powershell>", "<script>"): // cloudbase-init, on Windows
		return nil, nil
	case begins("{") && strings.Contains(text, `"ignition"`):
		return nil, checkJSON(text)
	}
	if inside, err := base64.StdEncoding.DecodeString(strings.ReplaceAll(trimmed, "\n", "")); err == nil &&
		(known(string(inside)) != "" || bytes.HasPrefix(inside, []byte("\x1f\x8b"))) {
		return nil, &Error{1, 1, "this is encoded in base64: give the text itself"}
	}
	root, err := parse(text)
	all := entries(root)
	if err == nil {
		if has(all, "variant") && has(all, "version") {
			return []Warning{{Text: "this is a Butane configuration, which has to be translated before a machine can use it: butane FILE"}}, nil
		}
		if has(all, "machine") || has(all, "apiVersion") { // Talos
			return nil, nil
		}
	}
	meant := slices.ContainsFunc(all, func(e entry) bool { return configKeys[e.key] && e.key != "version" })
	if meant || begins("#cloud", "# cloud-config", "cloud-config") {
		return nil, &Error{1, 1, "the first line must be exactly #cloud-config: cloud-init ignores everything without it"}
	}
	return []Warning{{Text: "this has no header that cloud-init knows, such as #cloud-config or #!/bin/sh: an image that uses cloud-init ignores it"}}, nil
}

// checkJSON is for Ignition, whose machines do not start with JSON that is broken.
func checkJSON(text string) error {
	var syntax *json.SyntaxError
	if err := json.Unmarshal([]byte(text), new(any)); errors.As(err, &syntax) {
		before := text[:max(0, min(int(syntax.Offset)-1, len(text)))]
		return &Error{strings.Count(before, "\n") + 1, len(before) - strings.LastIndex(before, "\n"), "this JSON cannot be read: " + syntax.Error()}
	}
	return nil
}
