package cloudinit

import (
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/ui/cloudinit/internal/jinja"
	"github.com/lpmos/lpmos/ui/cloudinit/internal/pyyaml"
)

// misplacedKeys are in cloud-init's schema, but have no effect in the user data of an installed system.
var misplacedKeys = map[string]string{
	"autoinstall": "cloud-init ignores autoinstall and the users and passwords in it, because only Ubuntu's installer reads it: " +
		"write a plain cloud-config, or run the installer with lpmos profile add --from-iso ISO --answer FILE",
	"network": "cloud-init ignores the network key in user data: use the network settings or a network config file (--network-config)",
}

func parseConfig(text string) (*pyyaml.Node, error) {
	root, err := pyyaml.Parse(text)
	if err != nil {
		return nil, err
	}
	if k := pyyaml.KindOf(root); k != pyyaml.IsMapping && k != pyyaml.IsNothing {
		return nil, pyyaml.FaultAt(root.At, "a cloud-config must be a mapping, such as hostname: web-1, but this is a %s", k)
	}
	return root, nil
}

func (m *merged) addConfig(p part) {
	root, err := parseConfig(p.text)
	if LineOf(err) > 0 && known(p.text) == templateHeader && jinja.TagStart.MatchString(p.text) {
		err = &Error{Line: 1, Column: 1, Text: wrongTemplateType(p)}
	}
	if err != nil {
		m.reject(p, err)
		return
	}
	m.checkNotRendered(p)
	m.checkRepeatedKeys(p, root)
	m.addEntries(p, m.usedEntries(p, root))
}

// usedEntries returns the entries of a cloud-config that cloud-init acts on, and warns of the others.
func (m *merged) usedEntries(p part, root *pyyaml.Node) (used []pyyaml.Entry) {
	m.noteDiskKeys(root)
	m.noteConfig(config{p, root})
	for _, e := range pyyaml.Entries(root) {
		m.notePlace(e.Key, p, e.At.Line)
		switch {
		case misplacedKeys[e.Key] != "":
			m.discard(p, e.At.Line, "%s", misplacedKeys[e.Key])
		case !configKeys[e.Key] && !placeholder.MatchString(e.Key):
			m.reportUnknownKey(p, e)
		case m.checkValue(p, e):
			used = append(used, e)
		}
	}
	return used
}

// reportUnknownKey counts only a misspelled key as lost. Any other key may be for a newer cloud-init, or hold anchors.
func (m *merged) reportUnknownKey(p part, e pyyaml.Entry) {
	meant := misspelledKey(e.Key)
	if meant == "" || e.Value.HasAnchor || holdsNothing(e.Value) {
		m.warn(p, e.At.Line, "unknown key %.60q, which cloud-init ignores", e.Key)
		return
	}
	m.discard(p.forLine(e.At.Line), e.At.Line, "unknown key %.60q, which cloud-init ignores: did you mean %s?", e.Key, meant)
}

// addEntries merges one part into the earlier ones. A template may give a key several times, once for each sample.
func (m *merged) addEntries(p part, all []pyyaml.Entry) {
	replaces := p.mergeType == "" && !pyyaml.Has(all, "merge_how") && !pyyaml.Has(all, "merge_type")
	added := map[string]bool{}
	for _, e := range all {
		if !added[e.Key] {
			if replaces {
				m.replaceKey(p, e)
			}
			m.keys[e.Key], added[e.Key] = joined(m.keys[e.Key], e.Value, checkedLevels), true
			m.inBranch[e.Key] = m.inBranch[e.Key] || p.isBranch
		}
		if e.Key == "users" && pyyaml.KindOf(e.Value) == pyyaml.IsList {
			e.Value = &pyyaml.Node{Kind: pyyaml.IsList, Items: slices.DeleteFunc(slices.Clone(e.Value.Items), isNameless)}
		}
		m.values[e.Key] = append(m.values[e.Key], e.Value)
	}
}

// checkedLevels is how far the checks look into a top-level key, as for system_info.default_user.name.
const checkedLevels = 2

// joined appends lists and merges mappings, which is what a merge type is nearly always for. Of other values it returns
// the later one, unless it is empty.
func joined(earlier, later *pyyaml.Node, levels int) *pyyaml.Node {
	kind := pyyaml.KindOf(later)
	if kind == pyyaml.IsNothing && earlier != nil {
		return earlier
	}
	if levels == 0 || kind != pyyaml.KindOf(earlier) || (kind != pyyaml.IsList && kind != pyyaml.IsMapping) {
		return later
	}
	both := &pyyaml.Node{At: later.At, Kind: kind, Items: slices.Concat(earlier.Items, later.Items)}
	added := byKey(later)
	for _, e := range earlier.Entries {
		if other, found := added[e.Key]; found {
			e.Value = joined(e.Value, other.Value, levels-1)
			delete(added, e.Key)
		}
		both.Entries = append(both.Entries, e)
	}
	for _, e := range later.Entries {
		if _, isNew := added[e.Key]; isNew {
			both.Entries = append(both.Entries, e)
		}
	}
	return both
}

func (m *merged) replaceKey(p part, e pyyaml.Entry) {
	delete(m.values, e.Key)
	earlier := m.keys[e.Key]
	delete(m.keys, e.Key)
	wasInBranch := m.inBranch[e.Key]
	delete(m.inBranch, e.Key)
	if !losesSection(earlier, e.Value) {
		return
	}
	warning := m.warn(p, 0, "%s replaces the %[1]s of an earlier part: to keep both, add "+
		`merge_how: "list(append)+dict(no_replace,recurse_list)"`, e.Key)
	if !wasInBranch && !isComputed(e.Value) {
		m.noteDiscarded(p, warning)
	}
}

// checkRepeatedKeys finds what was lost when two files were pasted together, or when an item lacks its dash.
func (m *merged) checkRepeatedKeys(p part, root *pyyaml.Node) {
	if root == nil {
		return
	}
	repeats := slices.DeleteFunc(lostRepeats(root), func(r pyyaml.Repeat) bool { return !configKeys[r.Later.Key] })
	for _, e := range root.Entries {
		if configKeys[e.Key] && p.sample == nil { // a template's expressions and loops may change the nesting
			repeats = append(repeats, allLostRepeats(e.Value)...)
		}
	}
	for _, r := range repeats {
		earlier, later := r.Earlier.At.Line, r.Later.At.Line
		if p.isConditional(earlier) || p.isConditional(later) { // the branches may exclude each other
			continue
		}
		advice := "merge the two entries"
		if pyyaml.KindOf(r.Earlier.Value) == pyyaml.IsText {
			advice = `start each item with "- "`
		}
		m.discard(p.forLine(later), later, "duplicate key %.60s: cloud-init ignores the value on line %d, so %s",
			r.Later.Key, p.sourceLine(earlier), advice)
	}
}

// isComputed reports whether a value begins with an expression of a template, so that its type is not known.
func isComputed(n *pyyaml.Node) bool { return strings.HasPrefix(pyyaml.Scalar(n), "JINJA") }

// typeName names the type that YAML gives a value.
func typeName(n *pyyaml.Node) string {
	switch n.Tag {
	case "int", "float":
		return "a number"
	case "bool":
		return "a boolean"
	case "timestamp":
		return "a date"
	}
	return pyyaml.Describe(n)
}

func isString(n *pyyaml.Node) bool { return pyyaml.KindOf(n) == pyyaml.IsText && n.Tag == "str" }

// checkValue checks the keys in which one slip loses logins, files or commands.
func (m *merged) checkValue(p part, e pyyaml.Entry) (used bool) {
	if holdsNothing(e.Value) || isComputed(e.Value) {
		return true
	}
	needsList := slices.Contains([]string{"runcmd", "bootcmd", "write_files", "ssh_authorized_keys"}, e.Key)
	if needsList && pyyaml.KindOf(e.Value) != pyyaml.IsList {
		m.discard(p, e.At.Line, `cloud-init cannot use %s, which is %s instead of a list: start each item with "- "`, e.Key, typeName(e.Value))
		return false
	}
	used = true
	for _, item := range pyyaml.Items(e.Value) {
		switch e.Key {
		case "runcmd", "bootcmd":
			if !m.checkCommand(p, e.Key, item) {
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

func (m *merged) checkCommand(p part, key string, command *pyyaml.Node) (runs bool) {
	switch {
	case pyyaml.KindOf(command) == pyyaml.IsNothing || isString(command):
		return true
	case pyyaml.KindOf(command) == pyyaml.IsList:
		for _, argument := range pyyaml.Items(command) {
			if isAltered(argument) {
				m.warn(p, argument.At.Line, "YAML parses an argument in %s as %s, which changes its value: quote the argument",
					key, typeName(argument))
			}
		}
		return true
	}
	m.discard(p, command.At.Line, "YAML reads this command as %s, so cloud-init skips all commands in %s: quote the whole command",
		typeName(command), key)
	return false
}

// isAltered reports whether Python prints a value differently from how it was written: 0644 as 420, yes as True.
func isAltered(n *pyyaml.Node) bool {
	switch {
	case n == nil:
		return false
	case n.Tag == "bool":
		return n.Text != "True" && n.Text != "False"
	}
	return n.Kind != pyyaml.IsText || n.Read != n.Text
}

var decimalMode = lazyregexp.New(`^[1-7][0-7]{2,3}$`)

// usualModes appear in decimal in generated files.
var usualModes = []int{0o400, 0o444, 0o500, 0o550, 0o555, 0o640, 0o644, 0o660, 0o664, 0o770, 0o777, 0o1777}

func (m *merged) checkFile(p part, file *pyyaml.Node) {
	if file == nil || isComputed(file) {
		return
	}
	if pyyaml.KindOf(pyyaml.Child(file, "path")) == pyyaml.IsNothing {
		m.discard(p, file.At.Line, "this write_files entry has no path, so cloud-init skips it")
		return
	}
	content := pyyaml.Child(file, "content")
	if pyyaml.KindOf(content) != pyyaml.IsNothing && !isString(content) && content.Tag != "binary" {
		m.discard(p, content.At.Line, `YAML reads this content as %s, so cloud-init skips this file and all later files: `+
			`quote it, or put it below "content: |"`, typeName(content))
	}
	mode := pyyaml.Child(file, "permissions")
	if isString(mode) || !decimalMode.MatchString(pyyaml.Scalar(mode)) {
		return
	}
	number, _ := strconv.Atoi(mode.Text) // it has at most four digits
	if !slices.Contains(usualModes, number) {
		m.warn(p, mode.At.Line, `permissions %d is a decimal number, which results in mode %#[1]o: use "0%[1]d"`, number)
	}
}

func isNameless(user *pyyaml.Node) bool {
	all := pyyaml.Entries(user)
	return len(all) > 0 && !pyyaml.Has(all, "name") && !pyyaml.Has(all, "snapuser") && !pyyaml.Has(all, "default")
}

func (m *merged) checkUser(p part, user *pyyaml.Node) {
	if isNameless(user) {
		m.discard(p, user.At.Line, `this users entry has no name, so cloud-init does not create the account: start it with "- name: NAME"`)
	}
}
