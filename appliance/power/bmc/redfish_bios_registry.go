package bmc

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"
)

// BIOSAttribute is what the BMC's attribute registry says about a setting.
type BIOSAttribute struct {
	Type                   string // Enumeration, String, Integer, Boolean or Password
	DisplayName            string
	WarningText            string // about changing the setting
	ReadOnly               bool   // only advice, because it may depend on other settings
	WriteOnly              bool   // it reverts to its initial value once it has been applied
	LowerBound, UpperBound *float64
	MaxLength              int
	Allowed                []string `json:"-"`
}

type biosRegistry struct {
	RegistryEntries struct {
		Attributes []struct {
			BIOSAttribute
			AttributeName string
			Value         []struct{ ValueName, ValueDisplayName any }
		}
	}
}

const maxRegistries = 128

func (d *redfishDriver) BIOSRegistry(ctx context.Context, b BIOS) map[string]BIOSAttribute {
	d.mu.Lock()
	defer d.mu.Unlock()
	files, _, _ := d.members(ctx, rootPath+"Registries", maxRegistries) // a partial list may have it
	var file struct {
		Location []struct{ Language, URI string }
	}
	if d.getInto(ctx, chooseRegistry(files, b.registry), &file) != nil {
		return nil
	}
	uri := ""
	for _, location := range file.Location {
		if uri == "" || strings.HasPrefix(location.Language, "en") {
			uri = cmp.Or(location.URI, uri)
		}
	}
	var registry biosRegistry
	if d.getInto(ctx, uri, &registry) != nil {
		return nil
	}
	for i, entry := range registry.RegistryEntries.Attributes {
		registry.RegistryEntries.Attributes[i].WarningText = strings.Join(strings.FieldsFunc(entry.WarningText, isSpaceOrControl), " ")
	}
	return registry.attributes(b.Current)
}

// chooseRegistry prefers the exact version. Dell and Supermicro list their registry under another version, or none.
func chooseRegistry(files []string, name string) (chosen string) {
	family, _, _ := strings.Cut(name, ".")
	for _, file := range files {
		id := path.Base(file)
		if strings.EqualFold(id, name) {
			return file
		}
		if prefix, _, _ := strings.Cut(id, "."); strings.EqualFold(prefix, family) {
			chosen = file
		}
	}
	return chosen
}

// attributes lists allowed values in the spelling of most current values. Supermicro uses the display names.
func (r biosRegistry) attributes(current map[string]any) map[string]BIOSAttribute {
	names, displayNames := map[string][]string{}, map[string][]string{}
	votesForNames := 0
	for _, entry := range r.RegistryEntries.Attributes {
		key := entry.AttributeName
		for _, v := range entry.Value {
			names[key] = append(names[key], BIOSText(v.ValueName))
			displayNames[key] = append(displayNames[key], cmp.Or(BIOSText(v.ValueDisplayName), BIOSText(v.ValueName)))
		}
		if slices.Contains(names[key], BIOSText(current[key])) {
			votesForNames++
		}
		if slices.Contains(displayNames[key], BIOSText(current[key])) {
			votesForNames--
		}
	}
	if votesForNames < 0 {
		names = displayNames
	}
	all := map[string]BIOSAttribute{}
	for _, entry := range r.RegistryEntries.Attributes {
		entry.Allowed = names[entry.AttributeName]
		all[entry.AttributeName] = entry.BIOSAttribute
	}
	return all
}
