package cloudinit

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// misplacedKeys are in cloud-init's schema, but have no effect in the user data of an installed system.
var misplacedKeys = map[string]string{
	"autoinstall": "cloud-init ignores autoinstall and the users and passwords in it, because only Ubuntu's installer reads it: " +
		"write a plain cloud-config, or run the installer with lpmos profile add --from-iso ISO --answer FILE",
	"network": "cloud-init ignores the network key in user data: use the network settings or a network config file (--network-config)",
}

func parseConfig(text string) (*node, error) {
	root, err := parse(text)
	if err != nil {
		return nil, err
	}
	if k := kindOf(root); k != isMapping && k != isNothing {
		return nil, faultAt(root.at, "a cloud-config must be a mapping, such as hostname: web-1, but this is a %s", k)
	}
	return root, nil
}

func (m *merged) addConfig(p part) {
	root, err := parseConfig(p.text)
	if LineOf(err) > 0 && known(p.text) == templateHeader && tagStart.MatchString(p.text) {
		err = &Error{1, 1, wrongTemplateType(p)}
	}
	if err != nil {
		m.reject(p, err)
		return
	}
	m.checkNotRendered(p)
	m.checkRepeatedKeys(p, p.text, root)
	m.addEntries(p, m.usedEntries(p, root))
}

// usedEntries returns the entries of a cloud-config that cloud-init acts on, and warns of the others.
func (m *merged) usedEntries(p part, root *node) (used []entry) {
	m.noteDiskKeys(root)
	for _, e := range entries(root) {
		switch {
		case misplacedKeys[e.key] != "":
			m.warn(p, e.at.line, "%s", misplacedKeys[e.key])
		case !configKeys[e.key] && !placeholder.MatchString(e.key):
			m.warn(p, e.at.line, "unknown key %.60q, which cloud-init ignores", e.key)
		case m.checkValue(p, e):
			used = append(used, e)
		}
	}
	return used
}

// addEntries merges one part into the earlier ones. A template may give a key several times, once for each sample.
func (m *merged) addEntries(p part, all []entry) {
	replaces := !p.hasMergeType && !has(all, "merge_how") && !has(all, "merge_type")
	added := map[string]bool{}
	for _, e := range all {
		if !added[e.key] {
			if replaces {
				m.replaceKey(p, e)
			}
			m.keys[e.key], added[e.key] = appended(m.keys[e.key], e.value), true
		}
		if e.key == "users" && kindOf(e.value) == isList {
			e.value = &node{kind: isList, items: slices.DeleteFunc(slices.Clone(e.value.items), isNameless)}
		}
		m.values[e.key] = append(m.values[e.key], e.value)
	}
}

// appended joins two lists, which is what merge_how is nearly always for. Of other values it returns the later one.
func appended(earlier, later *node) *node {
	if kindOf(earlier) != isList || kindOf(later) != isList {
		return later
	}
	return &node{at: later.at, kind: isList, items: slices.Concat(earlier.items, later.items)}
}

func (m *merged) replaceKey(p part, e entry) {
	delete(m.values, e.key)
	earlier := m.keys[e.key]
	delete(m.keys, e.key)
	if len(items(earlier))+len(entries(earlier)) > 0 {
		m.warn(p, 0, "%s replaces the %[1]s of an earlier part: to keep both, add "+
			`merge_how: "list(append)+dict(no_replace,recurse_list)"`, e.key)
	}
}

var topLevelKey = regexp.MustCompile(`^(\w+):\s`)

// checkRepeatedKeys finds sections that were lost when two files were pasted together.
func (m *merged) checkRepeatedKeys(p part, text string, root *node) {
	isSection := map[string]bool{}
	for _, e := range entries(root) {
		isSection[e.key] = kindOf(e.value) != isText
	}
	seen := map[string]bool{}
	for i, line := range slices.Collect(strings.Lines(text)) {
		found := topLevelKey.FindStringSubmatch(line)
		if found == nil || !isSection[found[1]] {
			continue
		}
		if seen[found[1]] {
			m.warn(p, i+1, "duplicate key %.60s: cloud-init uses only the last value, so merge the two entries", found[1])
		}
		seen[found[1]] = true
	}
}

// isComputed reports whether a value begins with an expression of a template, so that its type is not known.
func isComputed(n *node) bool { return strings.HasPrefix(scalar(n), "JINJA") }

// typeName names the type that YAML gives a value.
func typeName(n *node) string {
	switch n.tag {
	case "int", "float":
		return "a number"
	case "bool":
		return "a boolean"
	case "timestamp":
		return "a date"
	}
	return describe(n)
}

func isString(n *node) bool { return kindOf(n) == isText && n.tag == "str" }

// checkValue checks the keys in which one slip loses logins, files or commands.
func (m *merged) checkValue(p part, e entry) (used bool) {
	if holdsNothing(e.value) || isComputed(e.value) {
		return true
	}
	needsList := slices.Contains([]string{"runcmd", "bootcmd", "write_files", "ssh_authorized_keys"}, e.key)
	if needsList && kindOf(e.value) != isList {
		m.warn(p, e.at.line, `cloud-init cannot use %s, which is %s instead of a list: start each item with "- "`, e.key, typeName(e.value))
		return false
	}
	used = true
	for _, item := range items(e.value) {
		switch e.key {
		case "runcmd", "bootcmd":
			if !m.checkCommand(p, e.key, item) {
				used = false
			}
		case "write_files":
			m.checkFile(p, item)
		case "users":
			m.checkUser(p, item)
		}
	}
	return used
}

func (m *merged) checkCommand(p part, key string, command *node) (runs bool) {
	switch {
	case kindOf(command) == isNothing || isString(command):
		return true
	case kindOf(command) == isList:
		for _, argument := range items(command) {
			if isAltered(argument) {
				m.warn(p, argument.at.line, "YAML parses an argument in %s as %s, which changes its value: quote the argument",
					key, typeName(argument))
			}
		}
		return true
	}
	m.warn(p, command.at.line, "YAML reads this command as %s, so cloud-init skips all commands in %s: quote the whole command",
		typeName(command), key)
	return false
}

// isAltered reports whether Python prints a value differently from how it was written: 0644 as 420, yes as True.
func isAltered(n *node) bool {
	switch {
	case n == nil:
		return false
	case n.tag == "bool":
		return n.text != "True" && n.text != "False"
	}
	return n.kind != isText || n.read != n.text
}

var decimalMode = regexp.MustCompile(`^[1-7][0-7]{2,3}$`)

// usualModes appear in decimal in generated files.
var usualModes = []int{0o400, 0o444, 0o500, 0o550, 0o555, 0o640, 0o644, 0o660, 0o664, 0o770, 0o777, 0o1777}

func (m *merged) checkFile(p part, file *node) {
	if file == nil || isComputed(file) {
		return
	}
	if kindOf(child(file, "path")) == isNothing {
		m.warn(p, file.at.line, "this write_files entry has no path, so cloud-init skips it")
		return
	}
	content := child(file, "content")
	if kindOf(content) != isNothing && !isString(content) && content.tag != "binary" {
		m.warn(p, content.at.line, `YAML reads this content as %s, so cloud-init skips this file and all later files: `+
			`quote it, or put it below "content: |"`, typeName(content))
	}
	mode := child(file, "permissions")
	if isString(mode) || !decimalMode.MatchString(scalar(mode)) {
		return
	}
	number, _ := strconv.Atoi(mode.text) // it has at most four digits
	if !slices.Contains(usualModes, number) {
		m.warn(p, mode.at.line, `permissions %d is a decimal number, which results in mode %#[1]o: use "0%[1]d"`, number)
	}
}

func isNameless(user *node) bool {
	all := entries(user)
	return len(all) > 0 && !has(all, "name") && !has(all, "snapuser") && !has(all, "default")
}

func (m *merged) checkUser(p part, user *node) {
	if isNameless(user) {
		m.warn(p, user.at.line, `this users entry has no name, so cloud-init does not create the account: start it with "- name: NAME"`)
	}
}
