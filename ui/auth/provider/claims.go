package provider

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// maxName is the length of a user's name.
const maxName = 64

// Person is what the provider says about somebody.
type Person struct {
	Subject string
	Name    string // in the letters of a user's name; may be empty
	Groups  []string
	// HasClaim distinguishes a user without groups from a provider that sends no groups claim.
	HasClaim bool
	// TooManyGroups says that the provider left the groups out, as Entra ID does beyond 200.
	TooManyGroups bool
	// Unverified says that addresses stand in for groups, and that the provider does not vouch for this one.
	Unverified bool
	// InAccessToken says that only the access token has the claim, as is Keycloak's default for roles.
	InAccessToken bool

	// IDToken and UserInfo are the claims as they came. UserInfo is nil if it was not needed.
	IDToken, UserInfo map[string]any
}

// claimSet holds the claims of an ID token or of userinfo.
type claimSet map[string]any

func (c claimSet) text(name string) string {
	text, _ := c[name].(string)
	return text
}

// find returns the claim of that name, or else follows its dots, as in realm_access.roles. A key may have dots
// too, as the ID of a client has in Keycloak's resource_access.
func (c claimSet) find(name string) any {
	if value, ok := c[name]; ok {
		return value
	}
	for dot := strings.LastIndex(name, "."); dot >= 0; dot = strings.LastIndex(name[:dot], ".") {
		object, isObject := c[name[:dot]].(map[string]any)
		if isObject {
			return claimSet(object).find(name[dot+1:])
		}
	}
	return nil
}

// unverifiedClaims reads an access token that happens to be a JWT. It is not meant for us, so it gives no role.
func unverifiedClaims(token string) (claims claimSet) {
	_, rest, _ := strings.Cut(token, ".")
	payload, _, _ := strings.Cut(rest, ".")
	text, _ := base64.RawURLEncoding.DecodeString(payload)
	_ = json.Unmarshal(text, &claims) // any other token has no claims
	return claims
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
	case map[string]any: // Zitadel's roles are keys
		who.HasClaim = true
		for _, group := range slices.Sorted(maps.Keys(value)) {
			grantedBy, _ := value[group].(map[string]any)
			if len(grantedBy) > 0 || value[group] == true {
				who.Groups = append(who.Groups, group)
			}
		}
	}
	// Where addresses stand in for groups, people must not get a role by typing somebody else's.
	if groupsClaim == "email" && c["email_verified"] != true && c["email_verified"] != "true" {
		who.Groups, who.Unverified = nil, who.HasClaim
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
