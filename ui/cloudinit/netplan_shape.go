package cloudinit

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/ui/cloudinit/internal/pyyaml"
)

// shape is what netplan takes as the value of a key. One with several of valid, item, keys and each
// takes any of those forms.
type shape struct {
	want  string            // completes "… must be"
	valid func(string) bool // of a plain value
	item  *shape            // of a list
	keys  keys              // of a mapping with fixed keys
	each  *shape            // of the values of a mapping whose other keys are the user's
	name  *shape            // of those keys, if they have one

	// tolerated are plain values that netplan passes on, but that will not have the effect that was meant.
	tolerated func(string) bool
	// later are plain values that only newer versions take.
	later func(string) bool
	// newer marks a key that only newer versions of netplan know, or only cloud-init.
	newer bool
	// secret keeps the value out of messages.
	secret bool
}

type keys map[string]*shape

// spot is a value's place in the file.
type spot struct {
	name  string // the key, as messages call it
	outer *shape // of the mapping that holds the key
}

// fit checks a value and everything in it.
func (v *verdict) fit(n *pyyaml.Node, s *shape, in spot) {
	switch {
	case v.err != nil:
	case n.Kind == pyyaml.IsList && s.item != nil:
		for _, item := range n.Items {
			v.fit(item, s.item, spot{"an entry in " + in.name, in.outer})
		}
	case n.Kind == pyyaml.IsMapping && s.each != nil:
		v.fitEach(n, s, in)
	case n.Kind == pyyaml.IsMapping && s.keys != nil:
		v.fitKeys(n, s, in)
	case (n.Kind == pyyaml.IsText || n.Kind == pyyaml.IsNothing) && s.valid != nil:
		v.fitPlain(n, s, in.name)
	default:
		v.refuse(n.At, "%s must be %s, but this is %s", in.name, s.want, pyyaml.Describe(n))
	}
}

// fitPlain validates a value as netplan receives it, after cloud-init has parsed and rewritten it.
func (v *verdict) fitPlain(n *pyyaml.Node, s *shape, name string) {
	isMisread := n.Kind == pyyaml.IsText && n.Read != n.Text
	found := fmt.Sprintf(", not %.60q", n.Text)
	if n.Kind == pyyaml.IsNothing {
		found = ", but this is empty"
	} else if s.secret {
		found = ""
	}
	switch {
	case v.isPlaceholder(n):
	case s.valid(n.Read):
		if isMisread && n.Tag != "bool" && s.secret {
			v.warn(n.At, "YAML reads %s as a number, which changes its value: put it in quotes", name)
		} else if isMisread && n.Tag != "bool" {
			v.warn(n.At, "%s", misread(n))
		}
	case s.tolerated != nil && s.tolerated(n.Read):
		v.warn(n.At, "%s should be %s%s", name, s.want, found)
	case s.later != nil && s.later(n.Read):
		v.warnOfOlder(n.At, "%s must be %s%s", name, s.want, found)
	case isMisread && s.valid(n.Text) && !s.secret:
		v.refuse(n.At, "%s", misread(n))
	default:
		v.refuse(n.At, "%s must be %s%s", name, s.want, found)
	}
}

func misread(n *pyyaml.Node) string {
	return fmt.Sprintf("cloud-init's YAML parser reads %.60s as %.60s: quote it as %.60[1]q", n.Text, n.Read)
}

func (v *verdict) fitEach(n *pyyaml.Node, s *shape, in spot) {
	for _, e := range n.Entries {
		if fixed := s.keys[e.Key]; fixed != nil {
			v.fit(e.Value, fixed, spot{e.Key, s})
			continue
		}
		if s.each.holds(e.Key) && e.Value.Kind != pyyaml.IsMapping {
			v.refuse(e.At, "%s is a setting, but %s expects a name at this level: indent the setting under a name", e.Key, in.name)
		}
		if s.name != nil {
			v.fitPlain(pyyaml.TextNode(e.At, e.Key), s.name, in.name)
		}
		v.fit(e.Value, s.each, spot{fmt.Sprintf("%.60s", e.Key), in.outer})
	}
}

func (v *verdict) fitKeys(n *pyyaml.Node, s *shape, in spot) {
	for _, e := range n.Entries {
		switch inner := s.keys[e.Key]; {
		case inner == nil:
			v.unknownKey(e, s, in)
		case inner.newer:
			v.warnOfOlder(e.At, "%s is not supported here", e.Key)
			v.fit(e.Value, inner, spot{e.Key, s})
		default:
			v.fit(e.Value, inner, spot{e.Key, s})
		}
	}
}

// unknownKey refuses what is plainly a slip. Any other key may be one that a later netplan knows.
func (v *verdict) unknownKey(e pyyaml.Entry, s *shape, in spot) {
	if v.err != nil || len(v.warnings) == mostWarnings {
		return
	}
	unknown := fmt.Sprintf("%s has an unknown key %.60q", in.name, e.Key)
	names := slices.Sorted(maps.Keys(s.keys))
	if meant := slipOf(e.Key, names); meant != "" {
		v.refuse(e.At, "%s: did you mean %s?", unknown, meant)
		return
	}
	if key, _, glued := strings.Cut(e.Key, ":"); glued && s.keys[key] != nil {
		v.refuse(e.At, "%s: put a space after the colon", unknown)
		return
	}
	if in.outer != nil && in.outer.keys[e.Key] != nil {
		v.refuse(e.At, "%s: it belongs at a higher level, so reduce its indentation", unknown)
		return
	}
	if s == netplanFile && anyDevice[e.Key] != nil {
		v.refuse(e.At, "%s: it is an interface setting, so indent it under an interface", unknown)
		return
	}
	if isLikeDevice(e.Value) {
		v.refuse(e.At, "%s: if it is an interface, move it directly under a section such as ethernets or bonds", unknown)
		return
	}
	for _, name := range names {
		if s.keys[name].holds(e.Key) && !s.keys[name].newer {
			v.refuse(e.At, "%s: it belongs under %s", unknown, name)
			return
		}
	}
	v.warn(e.At, "%s; netplan rejects the whole file if it does not recognize a key", unknown)
}

// isLikeDevice reports whether a value has one of the keys that only interfaces have.
func isLikeDevice(n *pyyaml.Node) bool {
	hasPrefix := slices.ContainsFunc(pyyaml.Items(pyyaml.Child(n, "addresses")), func(a *pyyaml.Node) bool { return isPrefix(a.Read) })
	return hasPrefix || pyyaml.Child(n, "dhcp4") != nil || pyyaml.Child(n, "set-name") != nil || pyyaml.KindOf(pyyaml.Child(n, "interfaces")) == pyyaml.IsList
}

// holds reports whether a key belongs directly into a mapping of this shape, or into those of a list.
func (s *shape) holds(key string) bool {
	return s.keys[key] != nil || (s.item != nil && s.item.keys[key] != nil)
}

// confusions are words of other formats, and the keys that they stand for.
var confusions = map[string][]string{
	"dhcp": {"dhcp4"}, "address": {"addresses"}, "ip": {"addresses"}, "gateway": {"via", "gateway4"}, "gw": {"via", "gateway4"},
	"dns": {"nameservers"}, "dns-nameservers": {"nameservers"}, "mac": {"macaddress"}, "hwaddress": {"macaddress"},
	"slaves": {"interfaces"}, "members": {"interfaces"}, "params": {"parameters"}, "vlan-id": {"id"}, "vlan-link": {"link"},
	"destination": {"to"}, "miimon": {"mii-monitor-interval"}, "xmit-hash-policy": {"transmit-hash-policy"},
}

// slipOf returns the known key that a word is a misspelling of, or "".
func slipOf(word string, known []string) string {
	word = strings.ReplaceAll(strings.ToLower(word), "_", "-")
	for _, meant := range slices.Concat([]string{word}, confusions[word]) {
		if slices.Contains(known, meant) {
			return meant
		}
	}
	for _, key := range known {
		if len(key) > 3 && isOneSlipApart(word, key) {
			return key
		}
	}
	return ""
}

// isOneSlipApart reports whether one letter was added, dropped, changed, or swapped with the next.
func isOneSlipApart(a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	if a == "" || b == "" {
		return len(a)+len(b) == 1
	}
	isSwapped := len(a) > 1 && len(b) > 1 && a[0] == b[1] && a[1] == b[0] && a[2:] == b[2:]
	return isSwapped || a[1:] == b || a == b[1:] || a[1:] == b[1:]
}
