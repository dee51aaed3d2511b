package config

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Flags and variables set the same fields as the file, found by their YAML tags. Their values are not
// parsed as YAML: users would have to quote routes and option values, and errors would point into a
// document that they never wrote.

// field returns the field with this YAML key in the struct that target points to, or the zero Value.
func field(target any, key string) reflect.Value {
	v := reflect.ValueOf(target).Elem()
	if f, ok := fieldsOf(v.Type())[key]; ok {
		return v.FieldByIndex(f.Index)
	}
	return reflect.Value{}
}

// parseScalar sets a field that is not a list from its text.
func parseScalar(f reflect.Value, text string) (err error) {
	if f.Kind() == reflect.Pointer {
		f.Set(reflect.New(f.Type().Elem()))
		f = f.Elem()
	}
	switch p := f.Addr().Interface().(type) {
	case *int:
		if *p, err = strconv.Atoi(text); err != nil {
			return fmt.Errorf("%q is not a number", text)
		}
	case *bool:
		if *p, err = strconv.ParseBool(text); err != nil {
			return fmt.Errorf("expected true or false, got %q", text)
		}
	case *time.Duration:
		if *p, err = time.ParseDuration(text); err != nil {
			return fmt.Errorf("invalid duration %q; use a value such as 90s, 10m or 2h", text)
		}
	default:
		f.SetString(text)
	}
	return nil
}

// get returns the key's value in flag syntax.
func (k Key) get(c *Config) string {
	var items []string
	switch v := field(c, k.Name).Interface().(type) {
	case []Interface:
		for _, i := range v {
			items = append(items, i.String())
		}
		return strings.Join(items, ";")
	case []Reservation:
		for _, r := range v {
			items = append(items, r.Machine+"="+r.Address+flagForm(&r))
		}
	case []string:
		items = v
	default:
		return fmt.Sprint(v)
	}
	return strings.Join(items, ",")
}

// set parses the key's value from flag syntax.
func (k Key) set(c *Config, text string) error {
	if k.choices != nil && !slices.Contains(k.choices, text) {
		return fmt.Errorf("%q is not one of %s", text, strings.Join(k.choices, ", "))
	}
	f := field(c, k.Name)
	switch p := f.Addr().Interface().(type) {
	case *[]Interface:
		return setInterfaces(c, text)
	case *[]Reservation:
		return setReservations(c, text)
	case *[]string:
		*p = splitList(text, ",")
		return nil
	}
	return parseScalar(f, text)
}

// splitList returns the trimmed items of a list, without empty ones.
func splitList(text, separator string) (items []string) {
	for item := range strings.SplitSeq(text, separator) {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

// String returns the interface in flag syntax, which cannot express an option value that contains a
// comma or a semicolon.
func (i Interface) String() string {
	parts := []string{i.Name + flagForm(&i)}
	for _, n := range i.Networks {
		parts = append(parts, "network="+n.Network+flagForm(&n))
	}
	return strings.Join(parts, ",")
}

// setInterfaces parses "eno2,mode=dhcp,range=A-B,router=R,dns=D+E", with semicolons between
// interfaces. Settings after network=N belong to that network.
func setInterfaces(c *Config, v string) error {
	c.Interfaces = nil
	for _, text := range splitList(v, ";") {
		parts := joinLists(strings.Split(text, ","))
		i := &Interface{Name: strings.TrimSpace(parts[0])}
		var target any = i
		for _, part := range parts[1:] {
			key, val, _ := strings.Cut(strings.TrimSpace(part), "=")
			if key == "network" {
				i.Networks = append(i.Networks, Network{Network: val})
				target = &i.Networks[len(i.Networks)-1]
				continue
			}
			if err := setField(target, key, val); err != nil {
				return err
			}
		}
		c.Interfaces = append(c.Interfaces, *i)
	}
	return nil
}

// setReservations parses "MACHINE=ADDRESS,mtu=9000,MACHINE=ADDRESS".
func setReservations(c *Config, v string) error {
	c.Reservations = nil
	for _, s := range joinLists(splitList(v, ",")) {
		if key, value, _ := strings.Cut(s, "="); len(c.Reservations) > 0 && isNetworkOption(key) {
			if err := setField(&c.Reservations[len(c.Reservations)-1], key, value); err != nil {
				return err
			}
			continue
		}
		at := strings.LastIndex(s, "=")
		if at < 0 {
			return fmt.Errorf("invalid reservation %q; use MACHINE=ADDRESS", s)
		}
		c.Reservations = append(c.Reservations, Reservation{Machine: strings.TrimSpace(s[:at]), Address: strings.TrimSpace(s[at+1:])})
	}
	return nil
}

// joinLists puts lists together again that were cut at their commas, as in "dns=10.0.0.1,10.0.0.2". An
// item needs a dot or a colon, so that a mistyped setting is not taken for a domain.
func joinLists(parts []string) (joined []string) {
	for _, part := range parts {
		item := strings.TrimSpace(part)
		isItem := strings.ContainsAny(item, ".:") && !strings.Contains(item, "=") && !strings.HasPrefix(item, "option.")
		last := len(joined) - 1
		if isItem && last >= 0 && setsList(joined[last]) {
			joined[last] += "+" + item
		} else {
			joined = append(joined, part)
		}
	}
	return joined
}

// setsList reports whether a key=value can have several values.
func setsList(setting string) bool {
	key, value, _ := strings.Cut(strings.TrimSpace(setting), "=")
	if strings.HasPrefix(key, "option.") {
		return strings.HasPrefix(value, "ip:")
	}
	if key == "ipv6" {
		return true
	}
	if key == "range" {
		return true // so that the error is about the second range, and not about an unknown setting
	}
	t := fieldsOf(reflect.TypeFor[Network]())[key].Type
	return t == reflect.TypeFor[[]string]() || t == reflect.TypeFor[Several]()
}

// isNetworkOption reports whether a key in a flag sets an option of the preceding reservation.
func isNetworkOption(key string) bool {
	_, has := fieldsOf(reflect.TypeFor[NetworkOptions]())[key]
	return has && key != "options" || strings.HasPrefix(key, "option.")
}

// setField applies one key=value to an *Interface, a *Network or a *Reservation.
func setField(target any, key, value string) error {
	if number, ok := strings.CutPrefix(key, "option."); ok {
		code, err := strconv.Atoi(number)
		if err != nil {
			return fmt.Errorf("invalid DHCP option number %q; use the form option.150=ip:10.0.0.1", number)
		}
		options := field(target, "options").Addr().Interface().(*map[int]string)
		if *options == nil {
			*options = map[int]string{}
		}
		(*options)[code] = value
		return nil
	}
	f := field(target, key)
	if !f.IsValid() || key == "name" || key == "networks" || key == "options" { // these have their own syntax
		what := "interface"
		if _, ok := target.(*Network); ok {
			what = "network"
		}
		return fmt.Errorf("unknown %s setting %q; use the form NAME,mode=dhcp,range=FIRST-LAST,router=IP,dns=IP+IP", what, key)
	}
	if list, ok := f.Addr().Interface().(*[]string); ok {
		*list = strings.Split(value, "+")
		return nil
	}
	return parseScalar(f, value)
}

// flagForm is the inverse of setField: ",key=value" for everything that is set.
func flagForm(target any) (s string) {
	object := reflect.ValueOf(target).Elem()
	fields := fieldsOf(object.Type())
	for _, k := range settings {
		described, exists := fields[k.name]
		if !exists {
			continue
		}
		f := object.FieldByIndex(described.Index)
		if f.IsZero() {
			continue
		}
		switch v := reflect.Indirect(f).Interface().(type) {
		case map[int]string:
			for _, code := range slices.Sorted(maps.Keys(v)) {
				s += fmt.Sprintf(",option.%d=%s", code, v[code])
			}
		case []string:
			if len(v) > 0 {
				s += "," + k.name + "=" + strings.Join(v, "+")
			}
		default:
			s += fmt.Sprintf(",%s=%v", k.name, v)
		}
	}
	return s
}
