package bootmenu

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// harmless are the commands that change nothing of what is started. Whether they work depends on the machine.
var harmless = strings.Fields("insmod rmmod loadfont serial terminal_input terminal_output terminfo keymap play clear " +
	"background_image background_color password password_pbkdf2 hiddenentry tpm_record_pcrs")

func (r *run) command(name string, args []string, body []statement) error {
	before := r.status
	r.status = success
	switch name {
	case "true", "echo", "sleep": // nobody interrupts it
	case "false":
		r.status = failure
	case "keystatus": // without arguments it asks whether keys can be seen; nobody holds one
		r.status = failure
		if len(args) == 0 {
			r.status = unsure
		}
	case "cpuid":
		r.status = unsure
	case "hwmatch": // Ubuntu's: whether the graphics card is on a list
		r.status = unsure
		r.vars["match"] = "0"
		if r.either() {
			r.vars["match"] = "1"
		}
	case "fwsetup":
		if !slices.Equal(args, []string{"--is-supported"}) {
			return errors.New("the GRUB menu opens the firmware setup")
		}
		r.status = unsure
	case "set":
		r.status = statusOf(len(args) == 0 || r.assign(args[0]))
	case "unset":
		if len(args) > 0 {
			delete(r.vars, args[0])
			delete(r.exported, args[0])
		}
	case "export":
		for _, name := range args {
			r.export(name, r.vars[name])
		}
	case "increment": // Red Hat's, which counts boots to decide whether the menu is shown
		return r.increment(args)
	case "[", "test":
		return r.test(args)
	case "regexp":
		return r.match(args)
	case "return":
		r.status = before
		if len(args) > 0 {
			r.status = statusOf(args[0] == "0")
		}
		return errReturns
	case "load_env":
		return r.loadEnv(args)
	case "save_env":
		if slices.Contains(args, "next_entry") { // GRUB would start it a second time after a fast boot
			return errors.New("GRUB is set to boot an entry only once")
		}
		r.status = unsure
	case "search", "search.file", "search.fs_label", "search.fs_uuid":
		return r.search(name, args)
	case "btrfs-mount-subvol":
		return r.mountSubvolume(args)
	case "source", ".", "configfile", "normal":
		return r.include(name, args)
	case "menuentry", "submenu":
		return r.addEntry(name == "submenu", args, body)
	case "blscfg":
		return r.blscfg(args)
	case "linux", "linux16", "linuxefi":
		return r.linux(args)
	case "initrd", "initrd16", "initrdefi":
		return r.initrd(args)
	case "boot":
		return r.boot()
	case "multiboot", "multiboot2", "xen_hypervisor":
		return errors.New("GRUB boots a hypervisor or another multiboot kernel")
	case "chainloader":
		return errors.New("GRUB chainloads another bootloader or a unified kernel image")
	default:
		return r.other(name, args)
	}
	return nil
}

// other runs what GRUB takes for a function or an assignment, or what does not matter.
func (r *run) other(name string, args []string) error {
	body, isFunction := r.functions[name]
	switch {
	case slices.Contains(harmless, name):
		r.status = unsure
	case isFunction:
		err := r.withParams(args, func() error { return r.block(body) })
		if !errors.Is(err, errReturns) {
			return err
		}
	case !r.assign(name):
		return fmt.Errorf("the GRUB menu uses the unsupported command %.32q", name)
	}
	return nil
}

func (r *run) assign(assignment string) bool {
	name, value, found := strings.Cut(assignment, "=")
	if name == "root" {
		value = strings.Trim(value, "()")
	}
	if found {
		r.vars[name] = value
	}
	return found
}

func (r *run) increment(args []string) error {
	if len(args) != 1 {
		return errors.New("the GRUB menu uses an unsupported form of the increment command")
	}
	n, err := strconv.Atoi(r.vars[args[0]])
	r.status = statusOf(err == nil)
	if r.status == success {
		r.vars[args[0]] = strconv.Itoa(n + 1)
	}
	return nil
}

func (r *run) export(name, value string) { r.vars[name], r.exported[name] = value, true }

func (r *run) linux(args []string) error {
	if len(args) == 0 {
		return errors.New("the GRUB menu specifies no kernel")
	}
	kernel, err := r.bootFile(args[0])
	if err != nil {
		return err
	}
	var line []string
	for _, arg := range args {
		// Upstream puts a backslash before these, and some distributions do not.
		if strings.ContainsAny(arg, `\'"`) {
			return errors.New("the kernel command line contains a quote or a backslash, which GRUB versions handle differently")
		}
		if strings.Contains(arg, " ") {
			arg = `"` + arg + `"`
		}
		line = append(line, arg)
	}
	r.loaded = &Entry{Kernel: kernel, Args: "BOOT_IMAGE=" + strings.Join(line, " ")}
	return nil
}

func (r *run) initrd(names []string) error {
	switch {
	case r.loaded == nil || len(names) == 0:
		return errors.New("the GRUB menu has an initrd command without a kernel or without a file")
	case len(names) > maxInitrds:
		return errInitrds
	}
	r.loaded.Initrds = nil
	for _, name := range names {
		file, err := r.bootFile(name)
		if err != nil {
			return err
		}
		r.loaded.Initrds = append(r.loaded.Initrds, file)
	}
	return nil
}

func (r *run) bootFile(name string) (File, error) {
	file, err := r.file(name)
	if err == nil && !file.exists() {
		err = fmt.Errorf("the GRUB menu refers to %s, which does not exist", name)
	}
	return file, err
}

func (r *run) boot() error {
	if r.loaded == nil {
		return errors.New("the default GRUB entry does not boot Linux")
	}
	return errBoots
}
