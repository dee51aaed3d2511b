package fleet

import (
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/people"
)

func TestAJoinTokenEndsWithItsCreatorsAccess(t *testing.T) {
	t.Parallel()
	bob := Origin{Name: "bob", ActorID: "u-bob"}
	bobsToken := Origin{Name: "token bobs", ActorID: "u-bob", ByToken: true, TokenName: "bobs"}
	ci := Origin{Name: "token ci", ActorID: people.LocalName, ByToken: true, TokenName: "ci"}
	for name, c := range map[string]struct {
		creator Origin
		change  Body
		ends    bool
	}{
		"deleted user":   {bob, DeleteUser{ID: "u-bob"}, true},
		"disabled user":  {bob, ChangeUser{ID: "u-bob", Disabled: new(true)}, true},
		"demoted owner":  {bobsToken, ChangeUser{ID: "u-bob", Role: new(people.Viewer)}, true},
		"revoked token":  {ci, DeleteAPIToken{ID: "k-ci"}, true},
		"other token":    {bob, DeleteAPIToken{ID: "k-bobs"}, false},
		"ended sessions": {bob, ChangeUser{ID: "u-bob", PasswordHash: new(people.Secret("$new"))}, false},
		"local":          {Origin{Name: people.LocalName, ActorID: people.LocalName}, DeleteAPIToken{ID: "k-ci"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			r := withUsers(rigAt(t, LevelVerified))
			r.must(user("bob", people.Admin), session("u-bob", "s"), r.apiToken("bobs", "u-bob", people.Admin), r.apiToken("ci", "", people.Admin))
			create := func(id string) error {
				_, _, err := r.apply(r.command(CreateToken{ID: id, SecretHash: "h", ExpiresAt: r.at.Add(time.Hour)}).AskedBy(c.creator))
				return err
			}
			for _, id := range []string{"earlier", "unused", "used"} {
				if err := create(id); err != nil {
					t.Fatal(err)
				}
				r.must(RaiseLevel{Level: LevelObserved})
			}
			used := RedeemToken{ID: "used", SecretHash: "h", NodeID: "n2"}
			r.must(used, c.change, used, RedeemToken{ID: "earlier", SecretHash: "h", NodeID: "n3"})
			if _, err := r.do(RedeemToken{ID: "unused", SecretHash: "h", NodeID: "n4"}); (err != nil) != c.ends {
				t.Errorf("joining: got %v, want a refusal: %t", err, c.ends)
			}
			if err := create("late"); (err != nil) != c.ends {
				t.Errorf("a request in flight: got %v, want a refusal: %t", err, c.ends)
			}
		})
	}
}
