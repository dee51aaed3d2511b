package cloudinit

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/ui/cloudinit/internal/pyyaml"
)

// Conflict is a key or a list item that two parts define, in ways that cloud-init cannot merge.
type Conflict struct {
	Earlier, Later Place

	keys []string // from the top level down
	// noun and name describe a list item, such as the user "ops". They are empty if the conflict is about a key.
	noun, name string
	reason     string
	// isUncertain says that the output of a template decides whether anything is lost.
	isUncertain bool
}

// Place is a line of a file.
type Place struct {
	File string
	Line int

	part int
}

func (p Place) String() string { return fmt.Sprintf("%s, line %d", p.File, p.Line) }

func (c *Conflict) Error() string {
	if c.noun != "" {
		return c.describe(fmt.Sprintf("the %s %.200q", c.noun, c.name))
	}
	return c.describe(fmt.Sprintf("%.200q", strings.Join(c.keys, ".")))
}

// WithoutQuotes is Error for files that may be secret. It names only a top-level key of cloud-init's schema.
func (c *Conflict) WithoutQuotes() string {
	switch {
	case !configKeys[c.keys[0]]:
		return c.describe("a key")
	case c.noun != "":
		return c.describe("a " + c.noun)
	case len(c.keys) > 1:
		return c.describe("a key in " + c.keys[0])
	}
	return c.describe(c.keys[0])
}

func (c *Conflict) warning() Warning {
	return Warning{Part: c.Later.part, Line: c.Later.Line, Text: c.Error()}
}

func (c *Conflict) describe(what string) string {
	return fmt.Sprintf("%s: %s is also defined in %s, %s; define it in only one file", c.Later, what, c.Earlier, c.reason)
}

// config is a cloud-config, or one possible output of a template.
type config struct {
	part part
	root *pyyaml.Node
}

func (c config) place(line int) Place {
	return Place{File: strings.TrimSuffix(c.part.prefix(", "), ", "), Line: c.part.sourceLine(line), part: c.part.number()}
}

// accounts returns the listed users and the default user. The latter is nil if the config does not change it.
func (c config) accounts() []*pyyaml.Node {
	return append(slices.Clip(pyyaml.Items(field(c.root, "users"))), field(c.root, "user"))
}

// lineOfOwnMerger returns the line that overrides the part's Merge-Type, or 0.
func (c config) lineOfOwnMerger() int {
	for _, e := range pyyaml.Entries(c.root) {
		if e.Key == "merge_how" || e.Key == "merge_type" {
			return c.place(e.At.Line).Line
		}
	}
	return 0
}

// mostCompared bounds the time that aliases can make the search take.
const mostCompared = 2_000_000

// noteConfig reports the first conflict between parts that are merged as Combine asks. The node sees one if the
// message was edited afterward, or was combined by a release that compared less.
func (m *merged) noteConfig(later config) {
	if later.part.mergeType != combinedMergeType {
		return
	}
	for _, earlier := range m.configs {
		isSamePart := slices.Equal(earlier.part.numbers, later.part.numbers)
		if m.conflict != nil || isSamePart || later.lineOfOwnMerger() > 0 {
			break
		}
		m.compared += 1 + pyyaml.Size(earlier.root) + pyyaml.Size(later.root)
		if m.compared > mostCompared {
			break
		}
		m.conflict = comparison{m, earlier, later}.first()
		if c := m.conflict; c != nil {
			warning := m.record(c.warning())
			if !c.isUncertain {
				m.discarded = cmp.Or(m.discarded, warning.Text)
			}
		}
	}
	m.configs = append(m.configs, later)
}

// indivisibleLists are single values in the form of a list, such as a command with its arguments. Appending to one
// corrupts it. The * stands for any device.
var indivisibleLists = among("disk_setup.*.layout mount_default_fields power_state.condition random_seed.command vendor_data.prefix")

func isIndivisible(keys []string) bool {
	if len(keys) == 3 {
		keys = []string{keys[0], "*", keys[2]}
	}
	return len(keys) <= 3 && indivisibleLists(strings.Join(keys, "."))
}

// comparison finds the first conflict between two parts.
type comparison struct {
	all            *merged
	earlier, later config
}

func (c comparison) first() *Conflict {
	return cmp.Or(c.mappings(nil, c.earlier.root, c.later.root), c.items([]string{"users"}, c.earlier.accounts(), c.later.accounts()))
}

func (c comparison) conflict(keys []string, earlier, later pyyaml.Position, reason string) *Conflict {
	return &Conflict{Earlier: c.earlier.place(earlier.Line), Later: c.later.place(later.Line), keys: keys, reason: reason,
		isUncertain: c.earlier.part.isConditional(earlier.Line) || c.later.part.isConditional(later.Line)}
}

func (c comparison) mappings(keys []string, earlier, later *pyyaml.Node) *Conflict {
	defined := byKey(earlier)
	for _, e := range pyyaml.Entries(later) {
		other, isDefined := defined[e.Key]
		if !isDefined || placeholder.MatchString(e.Key) {
			continue
		}
		if found := c.entries(append(keys, e.Key), other, e); found != nil {
			return found
		}
	}
	return nil
}

func (c comparison) entries(keys []string, earlier, later pyyaml.Entry) *Conflict {
	kind := pyyaml.KindOf(later.Value)
	switch {
	case kind == pyyaml.IsNothing: // cloud-init keeps the earlier value
	case pyyaml.KindOf(earlier.Value) == pyyaml.IsNothing && c.hasValueBefore(keys):
	case hasExpression(earlier.Value) || hasExpression(later.Value):
		found := c.conflict(keys, earlier.At, later.At, "and a template's value cannot be compared")
		found.isUncertain = true
		return found
	case kind != pyyaml.KindOf(earlier.Value):
		return c.conflict(keys, earlier.At, later.At,
			fmt.Sprintf("where it is %s instead of %s", pyyaml.Describe(earlier.Value), pyyaml.Describe(later.Value)))
	case kind == pyyaml.IsMapping:
		return c.mappings(keys, earlier.Value, later.Value)
	case kind == pyyaml.IsList && isIndivisible(keys):
		return c.conflict(keys, earlier.At, later.At, "and joining these two lists would change their meaning")
	case kind == pyyaml.IsList && !slices.Equal(keys, []string{"users"}): // first compares those, with the default user
		return c.items(keys, earlier.Value.Items, later.Value.Items)
	case kind != pyyaml.IsList && !isSame(earlier.Value, later.Value):
		return c.conflict(keys, earlier.At, later.At, "with a different value")
	}
	return nil
}

// hasValueBefore reports whether a part before the two gives the key a value, which an empty key does not replace.
func (c comparison) hasValueBefore(keys []string) bool {
	for _, other := range c.all.configs {
		c.all.compared += pyyaml.Size(other.root)
		if other.part.number() >= c.earlier.part.number() || c.all.compared > mostCompared {
			break
		}
		if !other.part.isBranch && pyyaml.KindOf(field(other.root, keys...)) != pyyaml.IsNothing {
			return true
		}
	}
	return false
}

func hasExpression(n *pyyaml.Node) bool { return placeholder.MatchString(pyyaml.Scalar(n)) }

func byKey(mapping *pyyaml.Node) map[string]pyyaml.Entry {
	entries := map[string]pyyaml.Entry{}
	for _, e := range pyyaml.Entries(mapping) {
		entries[e.Key] = e
	}
	return entries
}

// isSame compares values as cloud-init reads them, so that yes equals true.
func isSame(a, b *pyyaml.Node) bool {
	return isSameBy(a, b, func(n *pyyaml.Node) string { return n.Read })
}

// isSameBy is isSame with another way to read single values.
func isSameBy(a, b *pyyaml.Node, read func(*pyyaml.Node) string) bool {
	if pyyaml.KindOf(a) == pyyaml.IsNothing || pyyaml.KindOf(a) != pyyaml.KindOf(b) {
		return pyyaml.KindOf(a) == pyyaml.KindOf(b)
	}
	if a.Kind == pyyaml.IsText {
		return a.Tag == b.Tag && read(a) == read(b)
	}
	others := byKey(b)
	for _, e := range a.Entries {
		if other, found := others[e.Key]; !found || !isSameBy(e.Value, other.Value, read) {
			return false
		}
	}
	isSameItem := func(x, y *pyyaml.Node) bool { return isSameBy(x, y, read) }
	return len(a.Entries) == len(b.Entries) && slices.EqualFunc(a.Items, b.Items, isSameItem)
}
