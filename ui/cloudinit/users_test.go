package cloudinit

import (
	"slices"
	"strings"
	"testing"
)

var usersIn = map[string]struct {
	names        []string
	keepsDefault bool
}{
	"":                                     {nil, true},
	"#!/bin/sh\nusers: [ann]":              {nil, true},
	"#cloud-config\nusers: [ann":           {nil, true},
	"#cloud-config\nusers: []":             {nil, false},
	"#cloud-config\nusers: [{name: ann}]":  {[]string{"ann"}, false},
	"#cloud-config\nusers: [default, ann]": {[]string{"ann"}, true},
	"#cloud-config\nusers: ann, default":   {[]string{"ann"}, true},
	"#cloud-config\nuser: {name: bob}":     {[]string{"bob"}, false},
}

func TestUsersOfUserData(t *testing.T) {
	t.Parallel()
	for text, want := range usersIn {
		names, keepsDefault := Users(text)
		if !slices.Equal(names, want.names) || keepsDefault != want.keepsDefault {
			t.Errorf("%q: %q and %v, want %+v", text, names, keepsDefault, want)
		}
	}
}

func FuzzUsers(f *testing.F) {
	for text := range usersIn {
		f.Add(text)
	}
	f.Add("#cloud-config\nx: &a {name: ann}\nuser: !!str 1\nusers: [*a, {<<: *a}, {name: [1]}, null]\n")
	f.Add("#cloud-config\nusers: &a [*a, *a]\n")
	f.Fuzz(func(t *testing.T, text string) {
		names, keepsDefault := Users(text)
		if slices.Contains(names, "") {
			t.Errorf("a user has no name: %q", names)
		}
		changesUsers := len(names) > 0 || !keepsDefault
		if changesUsers && !strings.HasPrefix(text, "#cloud-config") {
			t.Errorf("what is not a cloud-config gives %q and %v", names, keepsDefault)
		}
	})
}
