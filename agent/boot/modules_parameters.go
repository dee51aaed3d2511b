package boot

import (
	"slices"
	"strings"
	"syscall"

	"github.com/lpmos/lpmos/agent/kmsg"
)

// The kernel applies MODULE.PARAMETER=VALUE from its command line only to what is built into it, and leaves
// modules to modprobe (Documentation/admin-guide/kernel-parameters.rst). The agent stands in for modprobe.

// parameters are what the command line says to each module, by its name with underscores.
type parameters map[string][]string

// parseParameters keeps the quotes of a value, which the kernel reads in the same way when it loads the module.
func parseParameters(cmdline string) parameters {
	all := parameters{}
	for _, word := range kernelWords(cmdline) {
		if word == "--" { // the rest is for init
			break
		}
		key, value, hasValue := strings.Cut(word, "=")
		if strings.HasPrefix(key, `"`) { // the whole word is in quotes
			key, value = strings.Trim(key, `"`), `"`+value
		}
		module, name, _ := strings.Cut(key, ".")
		if module == "" || name == "" {
			continue
		}
		if hasValue {
			name += "=" + value
		}
		module = strings.ReplaceAll(module, "-", "_")
		all[module] = append(all[module], name)
	}
	return all
}

// kernelWords splits at the spaces outside of double quotes.
func kernelWords(cmdline string) (words []string) {
	start, inQuotes := 0, false
	for i, c := range []byte(cmdline) {
		if c == '"' {
			inQuotes = !inQuotes
		}
		if c <= ' ' && !inQuotes {
			words, start = append(words, cmdline[start:i]), i+1
		}
	}
	return append(words, cmdline[start:])
}

// forbid reports whether modprobe.blacklist names the module.
func (p parameters) forbid(module string) bool {
	for _, parameter := range p["modprobe"] {
		list, isBlacklist := strings.CutPrefix(parameter, "blacklist=")
		names := strings.Split(strings.ReplaceAll(strings.Trim(list, `"`), "-", "_"), ",")
		if isBlacklist && slices.Contains(names, module) {
			return true
		}
	}
	return false
}

// isBadParameter recognises the errors with which the kernel refuses a value (parse_args in kernel/params.c).
func isBadParameter(err error) bool {
	return err == syscall.EINVAL || err == syscall.ERANGE || err == syscall.ENOSPC
}

// unknownParameters returns those that a module was loaded without. The kernel tells only its log about them
// (unknown_module_param_cb in kernel/module/main.c).
func unknownParameters(log []kmsg.Record, module string, given []string) (unknown []string) {
	for _, parameter := range given {
		name, _, _ := strings.Cut(parameter, "=")
		warning := module + ": unknown parameter '" + name + "' ignored"
		if slices.ContainsFunc(log, func(r kmsg.Record) bool { return r.Text == warning }) {
			unknown = append(unknown, name)
		}
	}
	return unknown
}
