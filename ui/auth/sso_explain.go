package auth

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/auth/provider"
)

// Anybody may have an account at the provider. So a refusal says what came, which is the person's own, and never
// what would have given a role. That is for the log and for lpmos sso test.

// mostQuoted is how many groups or claims a sentence lists.
const mostQuoted = 30

var objectID = regexp.MustCompile(`^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$`)

// whyNoRole is for the person who is turned away.
func whyNoRole(claim string, who provider.Person) string {
	known := "you have no role here"
	if who.Name != "" {
		known = "the identity provider knows you as " + who.Name + ", but " + known
	}
	return known + ": " + whatCame(claim, who) + ". Show this to an admin of LPMOS"
}

// whatCame describes claims that give no role.
func whatCame(claim string, who provider.Person) string {
	switch {
	case who.TooManyGroups:
		return "the account is in so many groups that the provider has left them all out; " +
			"it has to send only the groups that are assigned to this application, or use application roles"
	case who.Unverified:
		return "the provider does not say that the e-mail address is verified (email_verified), so it does not count"
	case who.InAccessToken:
		return fmt.Sprintf("the claim %q is only in the access token; the provider has to add it to the ID token or to userinfo", claim)
	case !who.HasClaim:
		names := slices.AppendSeq(slices.Collect(maps.Keys(who.IDToken)), maps.Keys(who.UserInfo))
		slices.Sort(names)
		return fmt.Sprintf("the provider sent no claim %q with groups in the ID token or in userinfo, which have %s", claim, quoted(slices.Compact(names)))
	case len(who.Groups) == 0:
		return fmt.Sprintf("the claim %q names no group", claim)
	case slices.ContainsFunc(who.Groups, objectID.MatchString):
		return fmt.Sprintf("the claim %q has %s; these are object IDs, so roles have to be given to IDs and not to names", claim, quoted(who.Groups))
	}
	return fmt.Sprintf("the claim %q has %s, which gives none; spelling and case have to match exactly", claim, quoted(who.Groups))
}

func quoted(all []string) string {
	var shown []string
	for _, text := range all[:min(len(all), mostQuoted)] {
		shown = append(shown, fmt.Sprintf("%.120q", text))
	}
	if len(all) > mostQuoted {
		shown = append(shown, fmt.Sprintf("and %d more", len(all)-mostQuoted))
	}
	return strings.Join(shown, ", ")
}

// nearMisses names the groups of the settings that came in another form.
func nearMisses(settings people.SSO, who provider.Person) (notes []string) {
	came := map[string]string{}
	for _, group := range who.Groups {
		came[bareGroup(group)] = group
	}
	for _, set := range settings.Groups() {
		group := came[bareGroup(set)]
		if group != "" && !slices.Contains(who.Groups, set) {
			notes = append(notes, fmt.Sprintf("%.120q came, and %q is set; if they are the same, give lpmos sso set the first", group, set))
		}
	}
	return notes
}

// bareGroup takes away what providers put around a name: /path/infra, org:infra, DOMAIN\infra, cn=infra,ou=groups.
func bareGroup(group string) string {
	name, _, _ := strings.Cut(strings.ToLower(group), ",")
	return strings.TrimSpace(name[strings.LastIndexAny(name, `/:\=`)+1:])
}
