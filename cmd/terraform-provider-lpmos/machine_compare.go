package main

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	tf "github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/plain/textfile"
)

// lasting returns the arguments that cannot change without another machine, by name. Equivalent values come out equal.
func (m machine) lasting() map[string]attr.Value {
	return map[string]attr.Value{
		"pool":      m.Pool,
		"name":      normalText(m.Name, strings.ToLower),
		"select":    normalText(m.Select, normalFilter),
		"preset":    m.Preset,
		"image":     m.Image,
		"disk":      normalText(m.Disk, strings.TrimSpace),
		"ssh_keys":  normalSet(m.SSHKeys, normalKeys),
		"user_data": normalText(m.UserData, normalUserData),
		"mirror":    m.Mirror,
		"without":   m.droppedExcept("fast_boot"),
	}
}

// droppedExcept returns the argument without, less some names.
func (m machine) droppedExcept(ignored ...string) tf.List {
	return normalSet(m.Without, func(names []string) []string {
		return slices.DeleteFunc(names, func(name string) bool { return slices.Contains(ignored, name) })
	})
}

func normalText(v tf.String, normalize func(string) string) tf.String {
	if v.IsUnknown() {
		return v
	}
	return tf.StringValue(normalize(v.ValueString()))
}

func normalSet(v tf.List, normalize func([]string) []string) tf.List {
	if !isKnown(v) {
		return tf.ListUnknown(tf.StringType)
	}
	texts := normalize(textsOf(v))
	slices.Sort(texts)
	return listOf(slices.Compact(texts))
}

// normalFilter sorts the terms. A filter with quotes is left to the node, which says whether the machine matches it.
func normalFilter(filter string) string {
	if strings.ContainsAny(filter, `"'“”„`) {
		return filter
	}
	terms := strings.Fields(filter)
	slices.Sort(terms)
	return strings.Join(terms, " ")
}

// normalKeys splits files into keys as the node does, and drops the comment of each key that has no options.
func normalKeys(files []string) []string {
	keys := textfile.Lines(strings.Join(files, "\n"))
	for i, key := range keys {
		fields := strings.Fields(key)
		if len(fields) >= 2 && !strings.Contains(fields[0], `"`) && strings.HasPrefix(fields[1], "AAAA") {
			keys[i] = fields[0] + " " + fields[1]
		}
	}
	return keys
}

func normalUserData(text string) string { return strings.TrimRight(textfile.Clean(text), " \t\n") }

// isKnown also looks at the elements of a list.
func isKnown(v attr.Value) bool {
	list, isList := v.(tf.List)
	if isList && slices.ContainsFunc(list.Elements(), attr.Value.IsUnknown) {
		return false
	}
	return !v.IsUnknown()
}

func isFalse(v attr.Value) bool { return v.Equal(tf.BoolValue(false)) }

// isUnset reports whether an argument, on an existing machine, means the same as leaving it out.
func isUnset(v attr.Value) bool {
	return v.IsNull() || v.Equal(tf.StringValue("")) || isFalse(v) || v.Equal(listOf(nil))
}

// replacedBy names the arguments whose change takes another machine. Nothing is known of how an imported one was
// installed, so nothing replaces that.
func (m machine) replacedBy(planned machine) (changed path.Paths) {
	if m.Imported.ValueBool() {
		return nil
	}
	was := m.lasting()
	wanted := planned.lasting()
	ignored := []string{"fast_boot"}
	if m.drops("mirror") && planned.drops("mirror") { // by either of the two spellings
		ignored = append(ignored, "mirror")
	}
	// The state does not say whether the node added the user data to the preset's or, as before 0.10, replaced it.
	// Writing down what a machine already has must not erase it.
	if !isUnset(was["user_data"]) && planned.drops("user_data") {
		ignored = append(ignored, "user_data")
	}
	was["without"] = m.droppedExcept(ignored...)
	wanted["without"] = planned.droppedExcept(ignored...)
	for name, value := range wanted {
		isSame := value.Equal(was[name]) || (isUnset(value) && isUnset(was[name]))
		if !isSame {
			changed = append(changed, path.Root(name))
		}
	}
	return changed
}

// key is the same when an apply is run again, so that it finds the machine of one that was killed. It has the
// settings, so that it never finds a machine with others.
func (m machine) key() string {
	m.Without = listOf(m.dropped())
	given := map[string]string{}
	for name, value := range m.lasting() {
		if !isUnset(value) {
			given[name] = value.String()
		}
	}
	return fmt.Sprintf("terraform-%x", sha256.Sum256([]byte(plain.JSON(given))))
}

// fingerprint identifies all arguments that the node validates.
func (m machine) fingerprint() string { return m.key() + m.Until.ValueString() }

// hasSameUntil compares the times, in whichever time zones they are written.
func (m machine) hasSameUntil(other machine) bool {
	if m.Until.IsUnknown() || other.Until.IsUnknown() {
		return false
	}
	return m.request().Until.Equal(other.request().Until)
}
