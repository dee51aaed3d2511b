package installcmd

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/ui/api/types"
)

func TestAReviewQuotesNoSecretOfTalos(t *testing.T) {
	for _, config := range []string{`{"machine":{"token":"abc.def"}}`, "machine: {token: abc.def}\n", "token: abc.def\n"} {
		var out strings.Builder
		showSettings(&out, &types.SettingsView{UserData: config}, false)
		if strings.Contains(out.String(), "abc.def") || !strings.Contains(out.String(), "--show-user-data to view") {
			t.Errorf("it prints\n%s", out.String())
		}
	}
}
