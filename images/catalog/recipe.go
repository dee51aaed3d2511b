package catalog

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

var (
	recipeKeys = []string{"name", "title", "os", "variant", "note", "releases", "arch",
		"index", "build", "image", "sums", "signature", "keys", "fingerprints", "redirects", "metal", "metal_amd64"}
	architectures = []string{"amd64", "arm64"}

	placeholder     = lazyregexp.New(`\{[a-z_]+\}`)
	fullFingerprint = lazyregexp.New(`^([0-9A-F]{40}|[0-9A-F]{64})$`)
)

// Parse reads a catalogue, and makes an entry of each recipe for each of its releases and architectures.
// A mistake is named as FILE:LINE.
func Parse(file string, text []byte) ([]Entry, error) {
	r := &reader{file: file}
	top := r.mapping(r.document(text), "recipes")
	if !top.has("recipes") {
		r.refuse(top.node, "the recipes key is required")
	}
	var all []Entry
	taken := map[string]bool{}
	for _, item := range r.list(top.values["recipes"]) {
		recipe := r.mapping(item, recipeKeys...)
		for _, e := range r.entries(recipe) {
			if taken[e.Name] {
				r.refuse(recipe.at("name"), "duplicate entry name %s", e.Name)
			}
			taken[e.Name] = true
			all = append(all, e)
		}
	}
	if r.mistake != nil {
		return nil, r.mistake
	}
	return all, nil
}

func (r *reader) entries(recipe fields) (all []Entry) {
	for _, key := range []string{"name", "arch", "index", "build", "image"} {
		if !recipe.has(key) {
			r.refuse(recipe.node, "this recipe is missing the required key %s", key)
		}
	}
	var releases []fields
	for _, item := range r.list(recipe.values["releases"]) {
		releases = append(releases, r.mapping(item, "version", "codename", "fingerprints", "metal", "metal_amd64"))
	}
	if len(releases) == 0 {
		releases = []fields{{}}
	}
	words := r.mapping(recipe.values["arch"], architectures...)
	if len(words.values) == 0 {
		r.refuse(recipe.at("arch"), "specify at least one architecture, for example {amd64: x86_64}")
	}
	for _, release := range releases {
		for _, arch := range architectures {
			if words.has(arch) {
				all = append(all, r.entry(recipe, release, arch, r.text(words.values[arch])))
			}
		}
	}
	return all
}

// entry builds a catalog entry from a recipe. word is the distribution's name for the architecture.
func (r *reader) entry(recipe, release fields, arch, word string) Entry {
	values := map[string]string{"{arch}": word, "{version}": r.text(release.values["version"]), "{codename}": r.text(release.values["codename"])}
	fill := func(key string) string { return r.fill(recipe, key, values) }
	e := Entry{System: fill("name"), Version: values["{version}"], Arch: arch, Variant: fill("variant"), Note: fill("note"),
		index: fill("index"), image: fill("image"), sums: fill("sums"), signature: fill("signature"), keys: fill("keys")}
	e.Name = e.System
	if arch != "amd64" {
		e.Name += "-" + arch
	}
	e.Title = cmp.Or(fill("title"), e.System)
	e.OS = cmp.Or(fill("os"), strings.TrimSuffix(e.System, "-"+e.Version))
	r.checkName(recipe.at("name"), e.Name)
	r.checkName(recipe.at("os"), e.OS)
	if e.Version != "" {
		r.checkName(release.at("version"), e.Version)
	}
	e.build = r.pattern(recipe.at("build"), fill("build"))
	e.fingerprints = slices.Concat(r.fingerprints(recipe), r.fingerprints(release))
	e.redirects = r.hosts(recipe.values["redirects"])
	e.Metal = slices.Concat(r.packages(recipe.values["metal"], word), r.packages(release.values["metal"], word))
	if arch == "amd64" {
		e.Metal = append(e.Metal, r.packages(recipe.values["metal_amd64"], word)...)
		e.Metal = append(e.Metal, r.packages(release.values["metal_amd64"], word)...)
	}
	r.checkAddresses(recipe, e)
	r.checkSigning(recipe, e)
	return e
}

// fill replaces the placeholders of a key's value, except {build}, which is known only later.
func (r *reader) fill(recipe fields, key string, values map[string]string) string {
	return placeholder.ReplaceAllStringFunc(r.text(recipe.values[key]), func(name string) string {
		switch {
		case name == "{build}" && slices.Contains([]string{"image", "sums", "signature"}, key):
			return name
		case values[name] == "":
			r.refuse(recipe.at(key), "%.40s has no value in %s", name, key)
		case key == "build":
			return regexp.QuoteMeta(values[name])
		}
		return values[name]
	})
}

func (r *reader) checkName(n *yaml.Node, name string) {
	if !plain.ValidName(name) {
		r.refuse(n, "%.80q: use up to 64 characters from a-z, 0-9, dot, dash and underscore", name)
	}
}

func (r *reader) pattern(n *yaml.Node, text string) *regexp.Regexp {
	pattern, err := regexp.Compile(text)
	switch {
	case err != nil:
		r.refuse(n, "build: %v", err)
	case pattern.NumSubexp() != 1:
		r.refuse(n, "build must have exactly one capture group, which matches the build number")
	}
	return pattern
}

func (r *reader) fingerprints(f fields) (all []string) {
	for _, item := range r.list(f.values["fingerprints"]) {
		digits := strings.ToUpper(strings.ReplaceAll(r.text(item), " ", ""))
		if !fullFingerprint.MatchString(digits) {
			r.refuse(item, "a fingerprint must be the full 40 or 64 hex digits of a primary key, as shown by gpg --fingerprint")
		}
		all = append(all, digits)
	}
	return all
}

// packageName allows a version after the name, but nothing that a package manager takes for an option or a removal.
var packageName = lazyregexp.New(`^[A-Za-z0-9]([\w.+:~=-]{0,126}[\w+])?$`)

// CheckPackage refuses what cannot be the name of a package.
func CheckPackage(name string) error {
	if !packageName.MatchString(name) {
		return fmt.Errorf("invalid package name %.80q", name)
	}
	return nil
}

func (r *reader) packages(list *yaml.Node, arch string) (all []string) {
	for _, item := range r.list(list) {
		name := strings.ReplaceAll(r.text(item), "{arch}", arch)
		err := CheckPackage(name)
		if err != nil {
			r.refuse(item, "%v", err)
		}
		all = append(all, name)
	}
	return all
}

func (r *reader) hosts(list *yaml.Node) (all []string) {
	for _, item := range r.list(list) {
		host := r.text(item)
		if host == "" || hostOf("https://"+host) != host {
			r.refuse(item, "invalid hostname %.80q; use a name such as files.example.org", host)
		}
		all = append(all, host)
	}
	return all
}

func (r *reader) checkAddresses(recipe fields, e Entry) {
	check := func(key, address string) {
		if !isURL(address) {
			r.refuse(recipe.at(key), "%s is not an http or https URL", key)
		}
	}
	at := e.locate("1")
	check("index", at.index)
	check("image", at.image)
	if e.sums != "" {
		check("sums", at.sums)
	}
	if e.signature != "" && e.signature != inline {
		check("signature", at.signature)
	}
	if e.keys != "" {
		check("keys", at.keys)
	}
}

// isURL reports whether an address is one that a node can fetch.
func isURL(address string) bool {
	u, err := url.Parse(address)
	return err == nil && u.Hostname() != "" && (u.Scheme == "http" || u.Scheme == "https")
}

// checkSigning refuses half a description, which would look as if a signature were checked.
func (r *reader) checkSigning(recipe fields, e Entry) {
	signed, hasKeys, pinned := e.signature != "", e.keys != "", len(e.fingerprints) > 0
	switch {
	case signed && !hasKeys:
		r.refuse(recipe.at("signature"), "signature requires keys (the URL of the upstream public key)")
	case signed && !pinned:
		r.refuse(recipe.at("signature"), "signature requires fingerprints (the list of trusted keys)")
	case !signed && (hasKeys || pinned):
		r.refuse(recipe.at("keys"), "the keys and fingerprints fields require the signature field")
	case e.signature == inline && e.sums == "":
		r.refuse(recipe.at("signature"), "an inline signature requires sums (the signed checksum list)")
	}
}
