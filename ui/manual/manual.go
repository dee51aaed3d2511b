// Package manual turns the repository's Markdown into the pages that a node serves. docs/NAME.md is at
// /manual/NAME with the anchors that GitHub gives it, and docs/index.md is both /manual/ and the list
// of pages beside every other. Documents outside docs are below /manual/project/.
package manual

import (
	"fmt"
	"io/fs"
	"path"
	"strings"
)

const (
	// Root is the address of the manual's first page, and begins every other.
	Root        = "/manual/"
	projectRoot = Root + "project/"
	indexSource = "docs/index.md"
	htmlType    = "text/html; charset=utf-8"
)

// Manual renders pages on demand and keeps nothing.
type Manual struct {
	Sources fs.FS  // by their paths in the repository
	Version string // of the node
}

// Content is a page, a picture or an example, ready to be sent.
type Content struct {
	Type string
	Body []byte
}

// Address is where a file of the repository is served.
func Address(source string) string {
	if source == indexSource {
		return Root
	}
	name, inDocs := strings.CutPrefix(strings.TrimSuffix(source, ".md"), "docs/")
	if inDocs {
		return Root + name
	}
	return projectRoot + name
}

// Find returns the proper address of what a path names. It differs from the path if that is the name
// of a page's file, such as /manual/lab.md.
func (m Manual) Find(urlPath string) (address string, found bool) {
	source, found := m.sourceOf(urlPath)
	if !found {
		return "", false
	}
	return Address(source), true
}

func (m Manual) sourceOf(address string) (source string, found bool) {
	switch {
	case address == Root:
		source = indexSource
	case strings.HasPrefix(address, projectRoot):
		source = strings.TrimPrefix(address, projectRoot)
	case strings.HasPrefix(address, Root):
		source = "docs/" + strings.TrimPrefix(address, Root)
	default:
		return "", false
	}
	if m.has(source + ".md") {
		return source + ".md", true
	}
	return source, m.has(source)
}

func (m Manual) has(source string) bool {
	info, err := fs.Stat(m.Sources, source)
	return err == nil && !info.IsDir()
}

// Read returns what is at an address. If there is nothing, the error is fs.ErrNotExist.
func (m Manual) Read(address string) (Content, error) {
	source, found := m.sourceOf(address)
	if !found {
		return Content{}, fmt.Errorf("manual: %q: %w", address, fs.ErrNotExist)
	}
	body, err := fs.ReadFile(m.Sources, source)
	if err != nil {
		return Content{}, err
	}
	switch path.Ext(source) {
	case ".md":
		return m.page(source, body)
	case ".png":
		return Content{"image/png", body}, nil
	case ".svg":
		return Content{"image/svg+xml", body}, nil
	default: // examples are shown, not downloaded or run
		return Content{"text/plain; charset=utf-8", body}, nil
	}
}

// NotFound returns the page for addresses at which there is nothing.
func (m Manual) NotFound() (Content, error) {
	const text = "# Page not found\n\nThis page does not exist in this version of the manual. See the [table of contents](index.md).\n"
	return m.page("docs/not-found.md", []byte(text))
}

func (m Manual) page(source string, markdown []byte) (Content, error) {
	index, err := fs.ReadFile(m.Sources, indexSource)
	if err != nil {
		return Content{}, err
	}
	doc := m.parse(source, markdown)
	article, err := doc.html()
	if err != nil {
		return Content{}, fmt.Errorf("render %s: %w", source, err)
	}
	f := frame{address: Address(source), version: m.Version, groups: m.parse(indexSource, index).groups(), headings: doc.headings, article: article}
	return Content{htmlType, f.html()}, nil
}
