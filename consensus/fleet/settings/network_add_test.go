package settings

import (
	"encoding/json"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
)

func TestANetworkIsAddedToAPresets(t *testing.T) {
	t.Parallel()
	form := func(fields string) (f *NetworkForm) {
		if err := json.Unmarshal([]byte("{"+fields+"}"), &f); err != nil {
			t.Fatal(err)
		}
		return f
	}
	const route = `"routes":[{"to":"10.8.0.1","via":"10.0.0.1"}]`
	const storage = `{"cards":["3"],"vlan":30}`
	const more = `"more":[{"vlan":20},` + storage + `]`
	const primary = `"vlan":10,"static":true,`
	base := form(primary + route + "," + more)
	for name, c := range map[string]struct{ own, want string }{
		"on the primary NICs": {`"more":[{"vlan":40}]`, primary + route + `,"more":[{"vlan":20},{"vlan":40},` + storage + `]`},
		"after a repeated network": {`"more":[` + storage + `,{"vlan":31},{"vlan":32}]`,
			primary + route + `,"more":[{"vlan":20},` + storage + `,{"cards":["3"],"vlan":31},{"vlan":32}]`},
		"same VLAN on other NICs": {`"more":[{"vlan":30}]`, primary + route + `,"more":[{"vlan":20},{"vlan":30},` + storage + `]`},
		"other spellings":         {`"routes":[{"to":"10.8.0.1/32","via":"10.0.0.1"}],"more":[{"cards":["03"],"vlan":30}]`, primary + route + "," + more},
		"another primary network": {`"vlan":11`, `"vlan":11,` + route + "," + more},
		"a route": {`"routes":[{"to":"10.9.0.0/16","via":"10.0.0.1"}]`,
			primary + `"routes":[{"to":"10.8.0.1","via":"10.0.0.1"},{"to":"10.9.0.0/16","via":"10.0.0.1"}],` + more},
	} {
		for _, own := range []string{c.own, c.want} { // the result can be sent again
			got := form(own).AddedTo(base)
			if plain.JSON(got) != plain.JSON(form(c.want)) {
				t.Errorf("%s: got %s, want %s", name, plain.JSON(got), c.want)
			}
			if err := got.Check(); err != nil || !got.Includes(base) {
				t.Errorf("%s: got %v, want a valid form that includes the preset's", name, err)
			}
		}
		if form(c.own).Includes(base) {
			t.Errorf("%s: the form alone includes the preset's", name)
		}
	}
}
