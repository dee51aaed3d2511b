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
	known := "you have no role in LPMOS"
	if who.Name != "" {
		known = "the identity provider authenticated you as " + who.Name + ", but " + known
	}
	return known + ": " + whatCame(claim, who) + ". Send this message to your LPMOS admin"
}

// whatCame describes claims that give no role.
func whatCame(claim string, who provider.Person) string {
	switch {
	case who.TooManyGroups:
		return "the identity provider omitted the groups because the account has too many; " +
			"configure it to send only the groups assigned to this application, or use application roles"
	case who.Unverified:
		return "the email address is ignored because the identity provider does not mark it as verified (email_verified)"
	case who.InAccessToken:
		return fmt.Sprintf("the %q claim is only in the access token; configure the identity provider to add it to the ID token or userinfo", claim)
	case !who.HasClaim:
		names := slices.AppendSeq(slices.Collect(maps.Keys(who.IDToken)), maps.Keys(who.UserInfo))
		slices.Sort(names)
		return fmt.Sprintf("no %q claim with groups was found in the ID token or userinfo; the claims received are %s", claim, quoted(slices.Compact(names)))
	case len(who.Groups) == 0:
		return fmt.Sprintf("the %q claim contains no groups", claim)
	case slices.ContainsFunc(who.Groups, objectID.MatchString):
		return fmt.Sprintf("the %q claim contains %s; these are object IDs, so map roles to group IDs instead of names", claim, quoted(who.Groups))
	}
	return fmt.Sprintf("the %q claim contains %s, but no role is mapped to any of these groups; spelling and case must match exactly", claim, quoted(who.Groups))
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
			notes = append(notes, fmt.Sprintf("received group %.120q, but %q is configured; if they are the same group, use the received name in lpmos sso set", group, set))
		}
	}
	return notes
}

// bareGroup takes away what providers put around a name: /path/infra, org:infra, DOMAIN\infra, cn=infra,ou=groups.
func bareGroup(group string) string {
	name, _, _ := strings.Cut(strings.ToLower(group), ",")
	return strings.TrimSpace(name[strings.LastIndexAny(name, `/:\=`)+1:])
}
