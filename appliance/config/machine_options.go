package config

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/netboot"
)

// A machine's record has the DHCP options that a reservation can have, in the notation of flags.

// ParseMachineOptions reads the options of a record, such as mtu → 9000.
func ParseMachineOptions(values map[string]string) (netboot.Options, error) {
	var r Reservation
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if !isMachineOption(key) {
			return netboot.Options{}, fmt.Errorf("there is no DHCP option %.70q; there are %s and option.NUMBER", key, strings.Join(optionNames(), ", "))
		}
		if err := setField(&r, key, values[key]); err != nil {
			return netboot.Options{}, fmt.Errorf("%s: %w", key, err)
		}
	}
	return r.netboot()
}

// MachineOptions is the inverse of ParseMachineOptions.
func (r Reservation) MachineOptions() map[string]string {
	values := map[string]string{}
	if reflect.ValueOf(r.NetworkOptions).IsZero() {
		return values
	}
	for code, value := range r.Options {
		values["option."+strconv.Itoa(code)] = value
	}
	for _, name := range optionNames() {
		f := field(&r, name)
		if list, isList := f.Interface().([]string); isList {
			values[name] = strings.Join(list, "+")
		} else if !f.IsZero() {
			values[name] = fmt.Sprint(f.Interface())
		}
	}
	maps.DeleteFunc(values, func(_, value string) bool { return value == "" })
	return values
}

// isMachineOption takes only one spelling of a number, since a record is edited by key.
func isMachineOption(key string) bool {
	number, isNumbered := strings.CutPrefix(key, "option.")
	if !isNumbered {
		return isNetworkOption(key)
	}
	code, err := strconv.Atoi(number)
	return err == nil && strconv.Itoa(code) == number
}

func optionNames() (names []string) {
	for _, s := range settings {
		if isNetworkOption(s.name) {
			names = append(names, s.name)
		}
	}
	return names
}
