package cloudinit

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/ui/cloudinit/internal/pyyaml"
)

var publicKey = lazyregexp.New(`(?:ssh|ecdsa|sk)-[\w@.-]+ +AAAA[\w+/=]+(?: +[^\s"',\]}>|;]+)?`)

// KeysIn returns the public keys that stand anywhere in user data.
func KeysIn(userData string) []string { return publicKey.FindAllString(Searchable(userData), 100) }

// Users returns the accounts that user data names, and whether the image's default user is kept. With SSH
// keys to deliver, the seed keeps it even if a list of users leaves it out. If the user data renames the
// default user, that name comes first and gets the keys. missing is as for MayGiveLogin.
func Users(userData string, withKeys bool, missing ...string) (names []string, keepsDefault bool) {
	m := merge(userData, missing...)
	hasDefault := !m.dropsDefaultUser() || (withKeys && m.vendorDataOff() == "")
	renamed := cmp.Or(m.userName(m.keys["user"]), m.text(field(m.keys["system_info"], "default_user", "name")))
	if hasDefault && renamed != "" {
		names = append(names, renamed)
	}
	for _, name := range m.listedUsers() {
		if name != "default" && name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names, hasDefault && renamed == ""
}

func (m *merged) dropsDefaultUser() bool {
	user := pyyaml.KindOf(m.keys["user"])
	return m.has("users") && user == pyyaml.IsNothing && !slices.Contains(m.listedUsers(), "default")
}

// listedUsers reads the key users, which may be a list, a mapping, or names with commas between them.
func (m *merged) listedUsers() (names []string) {
	users := m.keys["users"]
	for _, e := range pyyaml.Entries(users) {
		if pyyaml.KindOf(e.Value) == pyyaml.IsMapping || isTrue(e.Value) {
			names = append(names, e.Key)
		}
	}
	list := pyyaml.Items(users)
	if pyyaml.KindOf(users) == pyyaml.IsText {
		list = []*pyyaml.Node{users}
	}
	for _, entry := range list {
		for name := range strings.SplitSeq(m.userName(entry), ",") {
			names = append(names, strings.TrimSpace(name))
		}
	}
	return names
}

func (m *merged) userName(entry *pyyaml.Node) string {
	if pyyaml.KindOf(entry) == pyyaml.IsMapping {
		entry = field(entry, "name")
	}
	return m.text(entry)
}
