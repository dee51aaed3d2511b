package capture

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// sshdSetting is a line of sshd_config.
type sshdSetting struct {
	line    string
	keyword string // in lowercase
	values  []string
}

func parseSSHD(text string) (settings []sshdSetting) {
	for line := range strings.Lines(text) {
		words := strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" \t\r\n=\"", r) })
		if len(words) >= 2 {
			settings = append(settings, sshdSetting{line: strings.TrimSpace(line), keyword: strings.ToLower(words[0]), values: words[1:]})
		}
	}
	return settings
}

// checkHostKeys refuses a host key that would be copied, and that cloud-init would not replace.
func checkHostKeys(settings []sshdSetting) error {
	for _, s := range settings {
		if s.keyword == "hostkey" && !matchName("/etc/ssh/ssh_host_*", path.Clean(s.values[0])) {
			return fmt.Errorf("sshd has the setting %.200q, so all clones would share that key; "+
				"remove the setting, and move the key to /etc/ssh/ssh_host_TYPE_key", s.line)
		}
	}
	return nil
}

// sshdWarnings names the settings that make the review's list of logins too long or too short.
func sshdWarnings(settings []sshdSetting) (warnings []string) {
	const prevents, allows = "may prevent SSH logins to a clone", "may let others log in to a clone"
	isCopied := func(file string) bool { return file != "none" && !slices.Contains(split(file), ".ssh") }
	for _, s := range settings {
		effect := ""
		switch s.keyword {
		case "allowusers", "allowgroups", "listenaddress":
			effect = prevents
		case "authorizedkeysfile", "trustedusercakeys":
			if slices.ContainsFunc(s.values, isCopied) {
				effect = allows
			}
		case "authorizedkeyscommand":
			if s.values[0] != "none" {
				effect = allows
			}
		}
		if effect != "" {
			warnings = append(warnings, fmt.Sprintf("sshd has the setting %q, which %s", s.line, effect))
		}
	}
	return warnings
}
