// Package catalog maps operating system names to recipes, which say where a distribution lists its builds and how to
// verify a build. It stores no digests, because distributions delete dated builds.
package catalog

import (
	_ "embed"
	"fmt"
	"io"
	"net/url"
	"os"
	"regexp"
	"strings"
)

// Builtin is the catalogue of a node that has no file of its own.
//
//go:embed catalog.yaml
var Builtin string

// maxFile is the size of the largest catalogue, in bytes.
const maxFile = 1 << 20

// Entry is one release of a system for one architecture.
type Entry struct {
	Name    string // also of its image: System, and for other architectures than amd64 a suffix
	System  string // the name that all architectures share
	Title   string
	OS      string
	Version string
	Arch    string // a GOARCH value
	Variant string
	Note    string
	Metal   []string // the packages that it needs on a server

	index        string
	build        *regexp.Regexp
	image        string // may be relative to index
	sums         string // may be relative to image, and so may signature
	signature    string // of sums if there is such a list, or else of image
	keys         string
	fingerprints []string
	redirects    []string // hosts to which a file may be redirected although nothing verifies it
	mirror       string
}

// inline, in place of a signature's URL, says that the checksum list has its signature around it.
const inline = "inline"

// Load reads a site's file, or the built-in catalogue if file is empty. With a mirror,
// https://HOST/PATH is fetched from MIRROR/HOST/PATH.
func Load(file, mirror string) ([]Entry, error) {
	name, text := "the built-in catalog", []byte(Builtin)
	if file != "" {
		own, err := readFile(file)
		if err != nil {
			return nil, fmt.Errorf("cannot read the image catalog: %w", err)
		}
		name, text = file, own
	}
	entries, err := Parse(name, text)
	for i := range entries {
		entries[i].mirror = strings.TrimRight(mirror, "/")
	}
	return entries, err
}

func readFile(file string) ([]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	text, err := io.ReadAll(io.LimitReader(f, maxFile+1))
	if len(text) > maxFile {
		return nil, fmt.Errorf("%s is larger than 1 MiB", file)
	}
	return text, err
}

// Host is the server that is asked for the newest build.
func (e Entry) Host() string { return hostOf(e.locate("").index) }

// Check says in a few words how a build is verified.
func (e Entry) Check() string {
	switch {
	case e.signature != "":
		return "signature"
	case e.sums != "":
		return "digest over HTTPS"
	}
	return "HTTPS only"
}

// addresses are the URLs of a build's files; empty where there is no such file.
type addresses struct{ index, image, sums, signature, keys string }

func (e Entry) locate(build string) addresses {
	fill := strings.NewReplacer("{build}", build).Replace
	image := resolve(e.index, fill(e.image))
	at := addresses{index: e.mirrored(e.index), image: e.mirrored(image), keys: e.mirrored(resolve(e.index, e.keys))}
	at.sums = e.mirrored(resolve(image, fill(e.sums)))
	if e.signature != inline {
		at.signature = e.mirrored(resolve(image, fill(e.signature)))
	}
	return at
}

// resolve follows a link as a browser would. It returns "" for none, and for one that is no URL.
func resolve(base, link string) string {
	from, err := url.Parse(base)
	if err != nil || link == "" {
		return ""
	}
	to, err := from.Parse(link)
	if err != nil {
		return ""
	}
	return to.String()
}

func (e Entry) mirrored(address string) string {
	u, err := url.Parse(address)
	if err != nil || address == "" || e.mirror == "" {
		return address
	}
	return e.mirror + "/" + u.Host + u.RequestURI()
}

// hostOf is all that messages say of a server: the rest of a URL may hold a secret.
func hostOf(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	return u.Host
}
