package prepare

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strings"

	"github.com/lpmos/lpmos/images/examine"
)

const (
	debianArgsFile   = "etc/default/grub.d/zz-lpmos-kernel-args.cfg"
	debianArgsHeader = `# From lpmos image prepare --kernel-args. Each call removes the arguments that match a pattern, and adds others.
lpmos_without() {
	printf ' %s \n' "$2" | sed -E -e :again -e "s# $1 # #" -e 't again' -e 's/^ +//; s/ +$//'
}
lpmos_kernel_args() {
	GRUB_CMDLINE_LINUX_DEFAULT=$(lpmos_without "$1" "${GRUB_CMDLINE_LINUX_DEFAULT:-}")
	GRUB_CMDLINE_LINUX="$(lpmos_without "$1" "${GRUB_CMDLINE_LINUX:-}") $2"
}
`
)

// saveKernelArgs puts the arguments into the settings from which later kernels get their boot entries.
func saveKernelArgs(c *chroot, sys *examine.System, args KernelArgs) error {
	if len(args) == 0 {
		return nil
	}
	var err error
	if sys.Family == examine.Debian {
		err = c.extend(debianArgsFile, debianArgsHeader, fmt.Sprintf("lpmos_kernel_args '%s' '%s'\n", args.replaced(), args))
	} else {
		err = errors.Join(c.extend("etc/default/grub", "", ""), c.edit("etc/default/grub", args.addToDefaults))
	}
	return errors.Join(err, c.edit("etc/kernel/cmdline", args.addToCmdlineFile))
}

// addToCmdlineFile keeps comments on their own lines. Joined with the arguments, they would hide root=.
func (a KernelArgs) addToCmdlineFile(text string) string {
	var comments, arguments []string
	for line := range strings.SplitSeq(text, "\n") {
		if strings.HasPrefix(strings.TrimSpace(line), "#") {
			comments = append(comments, line+"\n")
		} else {
			arguments = append(arguments, line)
		}
	}
	return strings.Join(comments, "") + a.addTo(strings.Join(arguments, " ")) + "\n"
}

var cmdlineSetting = regexp.MustCompile(`^(\s*(?:export )?GRUB_CMDLINE_LINUX(_DEFAULT)?=["'])(.*?)(["']\s*(?:#.*)?)$`)

// addToDefaults edits /etc/default/grub in place, because grubby and YaST expect plain assignments there.
func (a KernelArgs) addToDefaults(text string) string {
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	at, setting := len(lines), `GRUB_CMDLINE_LINUX="`+a.String()+`"`
	for i, line := range lines {
		match := cmdlineSetting.FindStringSubmatch(line)
		if match == nil {
			if strings.HasPrefix(strings.TrimSpace(line), "GRUB_CMDLINE_LINUX=") { // unquoted, or on several lines
				at, setting = len(lines), `GRUB_CMDLINE_LINUX="$GRUB_CMDLINE_LINUX `+a.String()+`"`
			}
			continue
		}
		before, suffix, value, after := match[1], match[2], match[3], match[4]
		lines[i] = before + a.clear(value) + after
		if suffix == "" {
			at, setting = i, before+a.addTo(value)+after
		}
	}
	if at == len(lines) {
		lines = append(lines, "")
	}
	lines[at] = setting
	return strings.Join(lines, "\n") + "\n"
}

// commandLine matches the kernel command line in a GRUB menu, a boot loader entry or grubenv.
var commandLine = regexp.MustCompile(
	`(?m)^([ \t]*(?:\$?linux(?:efi|16)?[ \t]+\S+[ \t]+|options[ \t]+|kernelopts=|set (?:default_)?kernelopts="))(.*\broot=.*)$`)

// addToMenu changes each command line that names a root. The others are for programs such as memtest, or take
// their arguments from $kernelopts.
func (a KernelArgs) addToMenu(menu string) string {
	return commandLine.ReplaceAllStringFunc(menu, func(line string) string {
		match := commandLine.FindStringSubmatch(line)
		before, value := match[1], strings.TrimSpace(match[2])
		if strings.HasSuffix(before, `"`) {
			return before + a.addTo(strings.TrimSuffix(value, `"`)) + `"`
		}
		return before + a.addTo(value)
	})
}

// addToFile is addToMenu, but keeps the fixed size of grubenv, where release 8 of the Red Hat family has its arguments.
func (a KernelArgs) addToFile(name, text string) (string, error) {
	if path.Base(name) != "grubenv" {
		return a.addToMenu(text), nil
	}
	block := a.addToMenu(strings.TrimRight(text, "#"))
	if len(block) > len(text) {
		return "", fmt.Errorf("--kernel-args does not fit in the image's grubenv; shorten the arguments by %d bytes", len(block)-len(text))
	}
	return block + strings.Repeat("#", len(text)-len(block)), nil
}

// inMenu reports whether a command line of the menu has the arguments.
func (a KernelArgs) inMenu(menu string) bool {
	for _, match := range commandLine.FindAllStringSubmatch(menu, -1) {
		if strings.Contains(strings.TrimSuffix(match[2], `"`)+" ", " "+a.String()+" ") {
			return true
		}
	}
	return false
}

// applyKernelArgs edits the boot entries that no program has generated from the settings, and checks the result.
func applyKernelArgs(c *chroot, sys *examine.System, lay *layout, o Options) error {
	args := o.KernelArgs
	if len(args) == 0 {
		return nil
	}
	o.Log("setting the kernel arguments %s", args)
	names, err := fs.Glob(c.files.FS(), "boot/loader/entries/*.conf")
	if err != nil {
		return err
	}
	_, generated := menuGenerator(sys)
	applied := false
	for _, name := range append(names, "boot/grub/grub.cfg", "boot/grub2/grub.cfg", "boot/grub2/grubenv") {
		content, err := c.files.ReadFile(name)
		if err != nil {
			continue // it is missing, or a link to the ESP
		}
		text := string(content)
		if name != generated {
			text, err = args.addToFile(name, text)
			if err == nil {
				err = c.write(name, text, 0o644)
			}
		}
		if err != nil {
			return err
		}
		applied = applied || args.inMenu(text)
	}
	onESP, err := applyKernelArgsToESP(c, sys, lay, o)
	if err == nil && !applied && !onESP {
		return errors.New("--kernel-args was not applied to the GRUB menu; look for a setting that overwrites " +
			"GRUB_CMDLINE_LINUX, or edit the menu in a --run script")
	}
	return err
}

func applyKernelArgsToESP(c *chroot, sys *examine.System, lay *layout, o Options) (applied bool, err error) {
	for _, menu := range sys.MenusOnESP() {
		for _, name := range []string{menu, path.Dir(menu) + "/grubenv"} {
			text := examine.Text(sys.ESP().Files, name)
			if name == menu {
				text = menuOnESP(sys, lay, o, name)
			}
			text, err = o.KernelArgs.addToFile(name, text)
			if err == nil && o.KernelArgs.inMenu(text) {
				applied = true
				err = writeToESP(c, lay, name, text)
			}
			if err != nil {
				return false, err
			}
		}
	}
	return applied, nil
}
