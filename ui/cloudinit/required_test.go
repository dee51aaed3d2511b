package cloudinit

import "testing"

const labelsPath = "ds.meta_data.lpmos.labels"

// rendersWithoutRow tells whether cloud-init renders the text on a machine that has the label rack-unit but not row.
var rendersWithoutRow = map[string]bool{
	"{{ " + labelsPath + ".row | tojson }}":                false,
	"{{ " + labelsPath + "['row'] | int }}":                false,
	"{{ " + labelsPath + ".row | float }}":                 false,
	"{{ ds.meta_data.lpmos.gateway.split('.')[0] }}":       false,
	"{{ " + labelsPath + ".row }}":                         true,
	"{{ " + labelsPath + ".rack_unit | tojson }}":          true,
	"{{ " + labelsPath + ".row | default('a') | tojson }}": true,
	"{{ " + labelsPath + ".get('row') | tojson }}":         true,
	"{{ " + labelsPath + " | tojson | length }}":           true,
	"{{ " + labelsPath + ".row | tojson if false }}":       true,
}

func TestATemplateGivesNoLoginWithoutARequiredVariable(t *testing.T) {
	t.Parallel()
	for text, want := range rendersWithoutRow {
		userData := opsCommand + text
		missing := RequiredBy(userData).MissingFrom(map[string]string{"labels.rack-unit": "7"})
		if MayGiveLogin(userData, missing...) != want {
			t.Errorf("%s lacks %q, and want a login: %v", text, missing, want)
		}
		if !MayGiveLogin(inArchive("", userData)+`- "password: x"`, missing...) {
			t.Errorf("%s hides the login of another part", text)
		}
	}
}
