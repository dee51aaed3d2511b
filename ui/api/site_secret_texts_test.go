package api

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/ui/site"
)

func TestAWarningIsWithheldWhateverItsWords(t *testing.T) {
	t.Parallel()
	const harmless = "user data is fine, see line 2"
	got := withholdWarnings(site.Preset{UserDataFrom: &site.Reference{Env: "TEXT"}}, []firstBootWarning{
		{text: "cloud-init ignores hunter2", mayQuoteUserData: true, line: 7},
		{text: harmless},
	})
	if strings.Contains(got[0], "hunter2") || !strings.Contains(got[0], "on line 7;") || got[1] != harmless {
		t.Errorf("the warnings are %q", got)
	}
}
