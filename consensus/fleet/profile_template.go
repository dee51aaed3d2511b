package fleet

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// Profile templates have {{variable}} and nothing else: no conditions, loops or functions. Values
// must match a narrow grammar so that they cannot inject into a script: a serial number is whatever
// the board's maker wrote.
//
// Answer files also contain other languages' braces: Go templates ({{.Names}}, as in docker) and
// Jinja ({{ x | upper }}). Anything that cannot be one of our variables is left alone. A single
// unknown word may be a typo and is refused; write {{"{{"}}word}} to keep it, as in those languages.

// variables describes the template variables.
var variables = map[string]string{
	"name":       "the machine's name",
	"mac":        "the MAC address of the boot NIC",
	"serial":     "the machine's serial number",
	"uuid":       "the machine's UUID",
	"address":    "the IP address the machine connects from",
	"node":       "the node URL, as http://ADDRESS:PORT",
	"answers":    "the base URL of the answer files, with a trailing slash",
	"up":         "the URL that the installed OS POSTs to after its first boot",
	"disk":       "the approved disk, as /dev/disk/by-id/… or, without a WWN, /dev/disk/by-path/…",
	"disk_bytes": "the size of the approved disk in bytes",
	"disk_key":   "the udev property that identifies the approved disk, such as ID_WWN",
	"disk_id":    "the value of the disk_key property for the approved disk",
}

// TemplateVariables returns the template variables with their descriptions.
func TemplateVariables() map[string]string {
	all := maps.Clone(variables)
	maps.Copy(all, recordVariables())
	maps.Copy(all, installVariables())
	all["disk2"] = "the second disk, with disk2_bytes, disk2_key and disk2_id; and so on up to disk9"
	return all
}

// diskVariable turns disk2_id into disk_id and the disk's place, counted from 0. Any other name comes
// back as it is.
func diskVariable(name string) (variable string, place int) {
	rest, isDisk := strings.CutPrefix(name, "disk")
	if !isDisk || rest == "" {
		return name, 0
	}
	variable, number := "disk"+rest[1:], int(rest[0]-'0')
	if number < 2 || number > planning.MaxProfileDisks || variables[variable] == "" {
		return name, 0
	}
	return variable, number - 1
}

// diskCount is how many disks its templates refer to, or 1.
func (p *Profile) diskCount() int {
	count := 1
	for _, text := range p.texts() {
		_, _ = expand(text, func(name string) (string, error) { // they were checked when it was made
			_, place := diskVariable(name)
			count = max(count, place+1)
			return "", nil
		})
	}
	return count
}

// expand puts values in. The error names the place in the text.
func expand(text string, value func(name string) (string, error)) (string, error) {
	var out strings.Builder
	for at := 0; ; {
		open := strings.Index(text[at:], "{{")
		if open < 0 {
			out.WriteString(text[at:])
			return out.String(), nil
		}
		out.WriteString(text[at : at+open])
		at += open
		b := readBraces(text[at:])
		switch {
		case b.open:
			return "", errTemplate(text, at, "{{%s is not closed by }}", b.name)
		case b.name != "":
			v, err := value(b.name)
			if err != nil {
				return "", errTemplate(text, at, "{{%.40s}}: %w", b.name, err)
			}
			out.WriteString(v)
		case b.escaped:
			out.WriteString("{{")
		default: // the second brace may begin a pair of ours
			out.WriteByte('{')
			at++
			continue
		}
		at += b.size
	}
}

// errTemplate returns an error with its position in the template.
func errTemplate(text string, at int, format string, args ...any) error {
	line := 1 + strings.Count(text[:at], "\n")
	column := at - strings.LastIndexByte(text[:at], '\n')
	return fmt.Errorf("line %d, column %d: "+format, append([]any{line, column}, args...)...)
}

// braces describes the text that starts at "{{".
type braces struct {
	name    string // of a variable, or what might be meant to be one
	open    bool   // it is a variable of ours, whose closing braces are missing
	escaped bool   // {{"{{"}}
	size    int    // in bytes, with all braces
}

// notNames are words that stand alone between braces in Go's templates.
var notNames = map[string]bool{"end": true, "else": true, "break": true, "continue": true}

// spaces may surround a name: Unicode's white space, fixed here so that all builds agree.
const spaces = "\t\n\v\f\r \u0085\u00a0\u1680\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2007\u2008\u2009\u200a\u2028\u2029\u202f\u205f\u3000"

func readBraces(text string) (b braces) {
	space := func(s string) string { return strings.TrimLeft(s, spaces) }
	rest := space(text[2:])
	for _, quoted := range []string{`"{{"`, `'{{'`} {
		if after, is := strings.CutPrefix(rest, quoted); is && strings.HasPrefix(space(after), "}}") {
			return braces{escaped: true, size: len(text) - len(space(after)) + 2}
		}
	}
	end := strings.IndexFunc(rest, func(r rune) bool {
		return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '_' || r == '-' || r == ':' || r == '.')
	})
	if end < 0 {
		end = len(rest)
	}
	name, after := rest[:end], space(rest[end:])
	kind, _, _ := strings.Cut(name, ":")
	switch {
	case kind == "" || strings.Contains(kind, ".") || notNames[name]: // the names of files have dots, after the colon
		return braces{}
	case strings.HasPrefix(after, "}}"):
		return braces{name: name, size: len(text) - len(after) + 2}
	case (after == "" || after[0] == '}') && (variables[name] != "" || kind == "file" || kind == "tree"):
		return braces{name: name, open: true}
	}
	return braces{}
}

// Values are what a profile's templates are filled in with for one machine.
type Values struct {
	Node  string // http://ADDRESS:PORT
	MAC   string
	Addr  string
	Token string

	// plan has the values of a task, which take the place of the machine's record. It may be nil.
	plan *wire.Plan
	// keys writes the plan's SSH keys in a format.
	keys func(format string, keys []string) (string, error)
	// disk returns a variable about one of the machine's disks. It is set together with plan.
	disk func(variable string, m *Machine, id wire.DiskID) (string, error)
}

// Expand fills in a template of the profile for a machine that is booted with it. The
// disks are those that it may erase.
func (p *Profile) Expand(text string, m *Machine, v Values, disks []wire.PlanDisk) (string, error) {
	return expand(text, func(name string) (string, error) { return p.value(name, m, v, disks) })
}

// value is one variable, or why it has none that may be used.
func (p *Profile) value(name string, m *Machine, v Values, disks []wire.PlanDisk) (string, error) {
	value := ""
	name, place := diskVariable(name)
	switch name {
	case "name":
		value = m.Name
		if v.plan != nil {
			value = v.plan.FirstBoot.Hostname
		}
	case "mac":
		value = v.MAC
	case "serial":
		value = m.IDs.Serial
	case "uuid":
		value = m.IDs.UUID
	case "address":
		value = v.Addr
	case "node":
		value = v.Node
	case "answers":
		value = v.Node + AnswerPath + v.Token + "/"
	case "up":
		value = v.Node + "/up/" + v.Token
	case "disk", "disk_bytes", "disk_key", "disk_id":
		if place >= len(disks) {
			return "", fmt.Errorf("no disk was approved")
		}
		disk := &disks[place]
		if name == "disk_bytes" {
			return fmt.Sprint(disk.SizeBytes), nil
		}
		if v.plan != nil {
			return v.disk(name, m, v.plan.Disks()[place].DiskID) // without the path that WithPaths adds
		}
		path, err := planning.DiskPath(disk) // for a boot that a release before LevelHistory has approved
		if err != nil {
			return "", err
		}
		switch key, id := diskProperty(path); name {
		case "disk_key":
			value = key
		case "disk_id":
			value = id
		default:
			value = path
		}
	default:
		if isRecordVariable(name) {
			return recordValue(name, v.recorded(name, m))
		}
		if isInstallVariable(name) {
			return v.installValue(name)
		}
		kind, file, _ := strings.Cut(name, ":")
		f := p.file(file)
		switch {
		case f != nil && kind == "file":
			value = v.Node + FilePath + f.Digest + "/" + f.Name
		case f != nil && kind == "tree":
			value = v.Node + TreePath + f.Digest
		default:
			return "", errors.New("unknown variable")
		}
	}
	if !plain.IsWord(value) {
		return "", fmt.Errorf("its %s is %.80q, and only letters, digits and . : _ / - may stand in a script", name, value)
	}
	return value, nil
}

// Where netboot serves what belongs to profiles.
const (
	AnswerPath = "/boot/answer/"
	FilePath   = "/boot/file/"
	TreePath   = "/boot/tree/" // what is in an ISO image
)

// texts are all its templates.
func (p *Profile) texts() []string {
	out := []string{p.Args, p.Script}
	for _, a := range p.Answers {
		out = append(out, a.Text)
	}
	return out
}

// variableNames returns the variables in its templates, sorted.
func (p *Profile) variableNames() (names []string) {
	for _, text := range p.texts() {
		_, _ = expand(text, func(name string) (string, error) { // they were checked when it was made
			names = append(names, name)
			return "", nil
		})
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// names reports whether one of its templates names the variable.
func (p *Profile) names(variable string) (found bool) {
	for _, text := range p.texts() {
		_, _ = expand(text, func(name string) (string, error) { // they were checked when it was made
			found = found || name == variable
			return "", nil
		})
	}
	return found
}

// CheckValues says why the profile's templates cannot be filled in for the machine. Node and address
// are not known until it boots.
// Below LevelConsent its errors can end up in the audit, so they cannot be reworded there (audit/level3.go).
func (p *Profile) CheckValues(m *Machine, disks []wire.PlanDisk) error {
	return p.checkValues(m, sampleValues(), disks)
}

func (p *Profile) checkValues(m *Machine, v Values, disks []wire.PlanDisk) error {
	var why error
	for _, text := range p.texts() {
		_, _ = expand(text, func(name string) (string, error) { // the templates were checked when it was made
			_, err := p.value(name, m, v, disks)
			if err != nil && why == nil {
				why = p.refuseValue(m, name, err)
			}
			return "", nil
		})
	}
	return why
}

func (p *Profile) refuseValue(m *Machine, name string, err error) error {
	return refuse(Conflict, "machine %s cannot boot profile %s, which names its %s: %v", m.Name, p.Name, name, err)
}

// sampleValues stand for those that are not known until a machine boots.
func sampleValues() Values {
	return Values{Node: "http://192.0.2.1:80", MAC: "52:54:00:00:00:01", Addr: "192.0.2.1", Token: "x"}
}

// diskProperty returns the udev property behind a path from DiskPath (60-persistent-storage.rules).
func diskProperty(path string) (key, value string) {
	for _, rule := range []struct{ prefix, key string }{
		{"/dev/disk/by-path/", "ID_PATH"}, {"/dev/disk/by-id/nvme-", "ID_WWN"},
		{"/dev/disk/by-id/wwn-", "ID_WWN_WITH_EXTENSION"}, {"/dev/disk/by-id/virtio-", "ID_SERIAL"},
	} {
		if value, is := strings.CutPrefix(path, rule.prefix); is {
			return rule.key, value
		}
	}
	return "", ""
}

// WithPaths returns the disks for a profile's templates. A plan knows a disk that has a serial by that
// alone, so its place comes from the machine's last report, unless another disk claims the same one.
func (s *State) WithPaths(m *Machine, disks []wire.PlanDisk) []wire.PlanDisk {
	if s.level < LevelConsent || m.Inventory == nil {
		return disks
	}
	inPlace := map[string]int{}
	for _, d := range m.Inventory.Disks {
		inPlace[d.Path]++
	}
	placed := slices.Clone(disks)
	for i, disk := range disks {
		for _, d := range m.Inventory.Disks {
			if d.ID() == disk.DiskID && inPlace[d.Path] == 1 {
				placed[i].Path = d.Path
			}
		}
	}
	return placed
}

// Reports says whether its templates have the installed system report. Call it on the result of AsRead.
func (p *Profile) Reports() bool { return p.names("up") }
