package bmc

import (
	"strings"
	"testing"
)

func TestEmptySlotsDoNotStopPowerOn(t *testing.T) {
	t.Parallel()
	r := newRig(t, Redfish, "empty-slot several-systems")
	r.target.UUID = ""
	r.target.Serial = "SN-7"
	must(t, r.netboot(t))
	expectPower(t, r.open(t), true)

	survey, err := TakeSurvey(t.Context(), r.target)
	if err != nil || survey.Incomplete || len(survey.Systems) != 2 || survey.Systems[1].Path != "/redfish/v1/Systems/1" {
		t.Errorf("got %+v, %v; want a complete survey of two systems", survey, err)
	}
}

func TestEmptySlotsAreNotSuggested(t *testing.T) {
	t.Parallel()
	r := newRig(t, Redfish, "empty-slot")
	r.target.UUID = ""
	e := expectError(t, r.netboot(t), KindRefused, "slot reported as empty")
	if want := "HOST/redfish/v1/Systems/1"; !strings.Contains(e.Hint, want) {
		t.Errorf("got the hint %q, want %q", e.Hint, want)
	}
}
