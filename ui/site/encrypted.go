package site

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/textfile"
)

// Encrypted is a text of a site that nobody has decrypted.
type Encrypted struct{ Path, Message string }

// StillEncrypted finds such texts, in the site itself and in what it refers to.
func (s *Site) StillEncrypted() []Encrypted {
	found := findEncrypted("", "", reflect.ValueOf(s))
	for i, p := range s.Presets {
		for j := range p.UserDataParts { // which is no key of a file
			found = append(found, findEncrypted(Item(Item("presets", i)+".user_data_from", j), "user_data_from", reflect.ValueOf(&p.UserDataParts[j]))...)
		}
	}
	return found
}

// findEncrypted searches the value at a path, which messages call by name.
func findEncrypted(path, name string, v reflect.Value) (found []Encrypted) {
	switch v.Kind() {
	case reflect.Pointer:
		reference, _ := v.Interface().(*Reference)
		if reference == nil {
			return findEncrypted(path, name, v.Elem())
		}
		if reference.File+reference.Env != "" {
			name = reference.String()
		}
		return findEncrypted(path, name, reflect.ValueOf(reference.Value))
	case reflect.Struct:
		for _, m := range membersOf(v) {
			if m.name != "note" { // only people read it, and they may have the key
				found = append(found, findEncrypted(strings.TrimPrefix(path+"."+m.name, "."), m.name, m.value)...)
			}
		}
	case reflect.Slice:
		for i := range v.Len() {
			found = append(found, findEncrypted(Item(path, i), name, v.Index(i))...)
		}
	case reflect.String:
		if tool := textfile.EncryptedWith([]byte(v.String())); tool != "" {
			return []Encrypted{{path, stillEncrypted(name, tool)}}
		}
	}
	return found
}

func stillEncrypted(what, tool string) string {
	return fmt.Sprintf("%.200s is still encrypted with %s; decrypt it first", what, tool)
}
