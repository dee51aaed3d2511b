package bootmenu

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

type menuEntry struct {
	params     []string // the first is its title
	id         string
	submenu    bool
	restricted bool // if there are superusers, it asks for a password
	run        func() error
}

// include runs the commands that read another file.
func (r *run) include(command string, args []string) error {
	switch {
	case command == "normal" && len(args) == 0:
		return r.showFile(r.vars["prefix"] + "/grub.cfg")
	case len(args) == 0:
		r.status = failure
		return nil
	case command == "normal":
		return r.showFile(args[0])
	case command == "configfile":
		return r.inNewScope(func() error { return r.showFile(args[0]) })
	}
	return r.source(args[0])
}

func (r *run) source(name string) error {
	text, err := r.read(name)
	if err != nil {
		return err
	}
	file, folder := r.vars["config_file"], r.vars["config_directory"]
	r.export("config_file", name)
	r.export("config_directory", name[:max(strings.LastIndex(name, "/"), 0)])
	_, path := splitDevice(name)
	err = r.script(path, text)
	r.export("config_file", file)
	r.export("config_directory", folder)
	return err
}

// showFile runs a file, and then the default entry of its menu. It returns nil if there are no entries.
func (r *run) showFile(name string) error {
	if err := r.source(name); err != nil {
		return err
	}
	return r.showMenu()
}

func (r *run) addEntry(submenu bool, args []string, body []statement) error {
	e := menuEntry{submenu: submenu, restricted: true, run: func() error { return r.block(body) }}
	for i := 0; i < len(args); i++ {
		option, value, hasValue := strings.Cut(args[i], "=")
		switch {
		case !strings.HasPrefix(option, "-"):
			e.params = append(e.params, args[i])
		case option == "--unrestricted":
			e.restricted = false
		case !slices.Contains([]string{"--id", "--class", "--users", "--hotkey"}, option) || (!hasValue && i+1 == len(args)):
			return fmt.Errorf("a GRUB menu entry uses the unsupported option %.32q", option)
		case !hasValue:
			i++
			value = args[i]
		}
		if option == "--id" {
			e.id = value
		}
	}
	if len(e.params) == 0 {
		return errors.New("the GRUB menu has an entry without a title")
	}
	e.id = cmp.Or(e.id, e.params[0])
	r.menu = append(r.menu, e)
	return nil
}

func (r *run) showMenu() error {
	if len(r.menu) == 0 {
		return nil
	}
	if _, err := strconv.ParseUint(r.vars["timeout"], 10, 31); err != nil {
		return errWaits
	}
	choice, below := splitChoice(r.vars["default"])
	e := r.menu[r.entryNumber(choice)]
	if e.restricted && r.vars["superusers"] != "" {
		return errors.New("the GRUB menu requires a password")
	}
	chosen := strings.TrimPrefix(r.vars["chosen"]+">", ">") + strings.ReplaceAll(e.id, ">", ">>")
	enter := func() error {
		r.export("chosen", chosen)
		r.vars["default"] = below
		r.vars["initrdfail"] = "1" // Ubuntu first tries without an initramfs, and only its bootloader could fall back
		if err := r.withParams(e.params, e.run); err != nil {
			return err
		}
		if !e.submenu || r.loaded != nil || len(r.menu) == 0 {
			return r.boot()
		}
		return r.showMenu()
	}
	if !e.submenu {
		return enter()
	}
	return r.inNewScope(func() error {
		r.vars["timeout"] = "0"
		return enter()
	})
}

// splitChoice takes the first step from a way through submenus, such as "1>2". Two of the sign stand for itself.
func splitChoice(way string) (choice, below string) {
	const doubled = "\x00"
	choice, below, _ = strings.Cut(strings.ReplaceAll(way, ">>", doubled), ">")
	return strings.ReplaceAll(choice, doubled, ">"), strings.ReplaceAll(below, doubled, ">>")
}

var leadingNumber = lazyregexp.New(`^\s*(0x[0-9a-fA-F]+|0[0-7]*|[0-9]+)`)

// entryNumber finds an entry by its number, id or title. Failing that, GRUB takes the first.
func (r *run) entryNumber(choice string) int {
	named := slices.IndexFunc(r.menu, func(e menuEntry) bool { return e.id == choice || e.params[0] == choice })
	digits := leadingNumber.FindString(choice)
	number, err := strconv.ParseUint(strings.TrimSpace(digits), 0, 31)
	if err != nil || number >= uint64(len(r.menu)) {
		number = 0
	}
	// Upstream takes whatever begins with a digit for a number. Red Hat, whose ids do, looks for a name first.
	// It also compares ids with the first word alone, and then takes the first entry if more follows.
	first, _, more := strings.Cut(choice, " ")
	switch {
	case more && slices.ContainsFunc(r.menu, func(e menuEntry) bool { return e.id == first }) && r.either():
		return 0
	case digits == "":
	case digits == choice && named < 0, !r.redHat && r.either():
		return int(number)
	}
	return max(named, 0)
}
