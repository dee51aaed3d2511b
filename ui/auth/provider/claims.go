package provider

import (
	"cmp"
	"strings"
)

// maxName is the length of a user's name.
const maxName = 64

// Person is what the provider says about somebody.
type Person struct {
	Subject string
	Name    string // in the letters of a user's name; may be empty
	Groups  []string
	// HasClaim tells a person without groups from a provider that sends none.
	HasClaim bool
	// TooManyGroups says that the provider left the groups out, as Entra ID does beyond 200.
	TooManyGroups bool
}

// claimSet holds the claims of an ID token or of userinfo.
type claimSet map[string]any

func (c claimSet) text(name string) string {
	text, _ := c[name].(string)
	return text
}

// find returns the claim of that name, or else follows its dots, as in realm_access.roles.
func (c claimSet) find(name string) any {
	if value, ok := c[name]; ok {
		return value
	}
	var value any = map[string]any(c)
	for key := range strings.SplitSeq(name, ".") {
		object, _ := value.(map[string]any)
		value = object[key]
	}
	return value
}

func (c claimSet) person(subject, groupsClaim string) Person {
	who := Person{Subject: subject, Name: c.name()}
	switch value := c.find(groupsClaim).(type) {
	case string:
		who.Groups, who.HasClaim = []string{value}, true
	case []any:
		who.HasClaim = true
		for _, item := range value {
			if group, ok := item.(string); ok {
				who.Groups = append(who.Groups, group)
			}
		}
	}
	// Where addresses stand in for groups, people must not get a role by typing somebody else's.
	if groupsClaim == "email" && c["email_verified"] != true && c["email_verified"] != "true" {
		who.Groups = nil
	}
	elsewhere, _ := c["_claim_names"].(map[string]any)
	who.TooManyGroups = !who.HasClaim && (elsewhere[groupsClaim] != nil || groupsClaim == "groups" && c["hasgroups"] == true)
	return who
}

// name prefers one that a user can have as it is: jm@example.com says more than j-rgen.
func (c claimSet) name() string {
	login, email := c.text("preferred_username"), c.text("email")
	for _, text := range []string{login, email} {
		if text != "" && userName(text) == strings.ToLower(text) {
			return userName(text)
		}
	}
	return cmp.Or(userName(login), userName(email), userName(c.text("name")))
}

// userName keeps the letters that a user's name may have, and puts a hyphen for each run of others.
func userName(text string) string {
	words := strings.FieldsFunc(strings.ToLower(text), func(r rune) bool {
		return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyz0123456789._@-", r)
	})
	name := strings.TrimLeft(strings.Join(words, "-"), "._@-")
	return name[:min(len(name), maxName)]
}
