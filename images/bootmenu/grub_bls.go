package bootmenu

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// blscfg adds the boot loader entries to the menu, as Red Hat's GRUB does (rhboot/grub2, commands/blscfg.c).
func (r *run) blscfg(args []string) error {
	if len(args) > 0 {
		return errors.New("the GRUB menu passes arguments to blscfg")
	}
	r.redHat = true
	folder, err := r.file(cmp.Or(r.vars["blsdir"], "/loader/entries"))
	if err == nil && !folder.exists() {
		folder, err = r.file("/boot/loader/entries")
	}
	if err != nil {
		return err
	}
	entries, err := readEntries(folder, r.textOf)
	if err != nil {
		return err
	}
	for _, e := range entries { // sorting is the most of the work
		if err := r.spend(fileWork + 4*stepWork*len(e.name)); err != nil {
			return err
		}
	}
	slices.SortFunc(entries, func(a, b entryFile) int { return comparePackages(b.name, a.name) })
	for i, e := range entries {
		if i > 0 && comparePackages(entries[i-1].name, e.name) == 0 {
			return fmt.Errorf("the sort order of boot entry %s is ambiguous", e.name)
		}
		if e.value("linux")+e.value("efi") == "" {
			continue
		}
		// Variables are put in now, and an entry that is in doubt matters only if it is the default.
		script, doubt := r.entryScript(e)
		users, _ := r.withVariables(e.value("grub_users"))
		r.menu = append(r.menu, menuEntry{params: []string{cmp.Or(e.value("title"), e.value("linux"))}, id: e.name, restricted: users != "",
			run: func() error {
				if doubt != nil {
					return doubt
				}
				return r.script("entry "+e.name, script)
			}})
	}
	return nil
}

// entryScript returns the commands that GRUB makes of an entry.
func (r *run) entryScript(e entryFile) (string, error) {
	if e.value("efi") != "" {
		return "", errUKI
	}
	if e.value("devicetree")+r.vars["devicetree"] != "" {
		return "", errDeviceTree
	}
	// Red Hat's GRUB reads only the first of each, and nothing after a gap. Others go by the specification.
	unclear := len(e.values["linux"]) > 1 || len(e.values["options"]) > 1 || e.afterGap["linux"] || e.afterGap["options"] || e.afterGap["initrd"]
	options, plain := r.withVariables(e.value("options"))
	if plain && options == "" {
		options, plain = r.withVariables(r.vars["default_kernelopts"])
	}
	if unclear || !plain || strings.Contains(options, ";") {
		return "", fmt.Errorf("GRUB versions interpret boot entry %s differently", e.name)
	}
	script := "linux ($root)" + e.value("linux") + " " + options + "\n"
	early := strings.Fields(r.vars["early_initrd"])
	if err := r.spend(len(r.vars["early_initrd"])); err != nil || len(early) > maxInitrds {
		return "", cmp.Or(err, errInitrds)
	}
	var initrds []string
	beside := path.Dir(slices.Concat(e.values["initrd"], e.values["linux"])[0])
	for _, name := range early {
		initrds = append(initrds, path.Join(beside, name))
	}
	initrds = append(initrds, e.values["initrd"]...)
	if len(initrds) > 0 {
		script += "initrd ($root)" + strings.Join(initrds, " ($root)")
	}
	return script, r.spend(len(script))
}

var wholeVariable = lazyregexp.New(`^\$\w+$`)

// withVariables puts in the values of variables. It is not plain if one is only a part of a word.
func (r *run) withVariables(text string) (result string, plain bool) {
	var words []string
	for word := range strings.SplitSeq(text, " ") {
		switch {
		case wholeVariable.MatchString(word):
			word = r.vars[word[1:]]
		case strings.Contains(word, "$"):
			return text, false
		}
		if r.spend(len(word)) != nil { // the next step says so
			return text, false
		}
		words = append(words, word)
	}
	return strings.TrimSpace(strings.Join(words, " ")), true
}
