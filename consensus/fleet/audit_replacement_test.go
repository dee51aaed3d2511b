package fleet

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet/people"
)

func TestAuditSaysWhatWasReplacedAndWhoOwnsAToken(t *testing.T) {
	t.Parallel()
	r := withCompany(t)
	ends := func(want string) {
		t.Helper()
		if got := r.s.Audit(1)[0].What; !strings.HasSuffix(got, want) {
			t.Errorf("the record says %q, want %q at the end", got, want)
		}
	}
	r.must(debian())
	ends("added image debian-12")
	r.must(debian())
	ends("replaced image debian-12")

	other := company()
	other.SSO.Issuer, other.SSO.ClientSecret = "https://other.example.com", "another"
	r.must(other)
	if got := r.s.Audit(1)[0].What; !strings.Contains(got, "in place of "+testIssuer) || strings.Contains(got, "secret") {
		t.Errorf("the record of a new issuer says %q", got)
	}

	r.must(create("t1"), report("boot-1"))
	token := Origin{Name: "token ci", ActorID: "u-oli", ActorRole: people.Operator, ByToken: true, TokenName: "ci"}
	if _, _, err := r.apply(r.from(token, r.approve("t1"))); err != nil {
		t.Fatal(err)
	}
	if got := r.s.Audit(1)[0].What; !strings.Contains(got, "the token belongs to oli") {
		t.Errorf("the record of the approval says %q", got)
	}
}

func TestAuditNamesTheOwnerOfATokenThatApprovesAPool(t *testing.T) {
	t.Parallel()
	r := newPoolRig(t)
	withUsers(r.rig)
	r.ask(Origin{Name: "token ci", ActorID: "u-ann", ActorRole: people.Admin, ByToken: true, TokenName: "ci"}, "", r.approval(false))
	if got := r.s.Audit(1)[0].What; !strings.Contains(got, "the token belongs to ann") {
		t.Errorf("the record of the approval says %q", got)
	}
}
