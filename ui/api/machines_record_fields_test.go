package api_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
)

const fieldsMAC, fieldsSecondMAC = "02:00:00:00:07:01", "02:00:00:00:07:02"

// sampleOf is a value that the field takes.
func sampleOf(f fleet.RecordField) string {
	if f.Choices != nil {
		return f.Choices[len(f.Choices)-1]
	}
	return cmp.Or(map[string]string{"address": "10.9.0.5/24", "gateway": "10.9.0.1", "bmc": "10.9.9.5", "address6": "2001:db8::5/64", "gateway6": "fe80::1",
		"bond_macs": fieldsMAC + " " + fieldsSecondMAC}[f.Key], "some-"+strings.ToLower(f.Name))
}

// withEveryField returns a node with the machine "full", whose record has the sample of each field.
func withEveryField(t *testing.T) *siteRig {
	r := newSiteRig(t)
	r.apply("presets: [{name: some-preset}]", "")
	record := map[string]string{"name": "full"}
	for _, f := range fleet.RecordFields {
		record[f.Key] = sampleOf(f)
	}
	answer(t, r.server, "PUT", machinesURL+fieldsMAC, fmt.Sprintf(`{"macs":[%q,%q]}`, fieldsMAC, fieldsSecondMAC), 200)
	body, _ := json.Marshal(record)
	shown := answer(t, r.server, "PUT", machinesURL+fieldsMAC, string(body), 200)
	for key, value := range record {
		if shown[key] != value {
			t.Errorf("the API shows %s as %v, not as %s", key, shown[key], value)
		}
	}
	return r
}

func (r *siteRig) wantFields(way string, want func(fleet.RecordField) string) {
	r.t.Helper()
	m, _ := r.machine("full")
	for _, f := range fleet.RecordFields {
		if f.Get(m) != want(f) {
			r.t.Errorf("%s, %s is %q, not %q", way, f.Key, f.Get(m), want(f))
		}
	}
}

func TestEveryFieldOfARecordTravelsInLists(t *testing.T) {
	t.Parallel()
	from := withEveryField(t)
	for _, format := range []string{"csv", "yaml", "json"} {
		to := newSiteRig(t)
		to.do(fleet.PutNode{Node: fleet.Node{ID: "n-9", Name: "n9", RegionID: "some-region", Level: fleet.Level}})
		list := call(from.server, "GET", machinesURL+"export?format="+format, "").Body.String()
		imported := importList(t, to.server, "?cells=true", list)
		to.wantFields("through "+format, sampleOf)
		for _, f := range fleet.RecordFields {
			if !f.OfBMC {
				to.has(imported.Rows[0].Cells, fmt.Sprintf("{%s  %s true", f.Key, sampleOf(f)))
				to.has(imported.Rows[0].Changes, strings.Split(f.Key, "_")[0])
			}
		}
	}
}

func TestEveryFieldOfARecordTravelsInSites(t *testing.T) {
	t.Parallel()
	from, to := withEveryField(t), newSiteRig(t)
	to.apply(from.export(), "")
	to.wantFields("through a site", sampleOf)
	to.apply("machines: [{name: full, macs: ['"+fieldsMAC+"']}]", "")
	to.wantFields("once the site names no field", func(fleet.RecordField) string { return "" })
}

func TestAFieldWithChoicesTakesNothingElse(t *testing.T) {
	t.Parallel()
	r := withEveryField(t)
	for _, f := range fleet.RecordFields {
		if f.Choices == nil {
			continue
		}
		r.has(answer(t, r.server, "PUT", machinesURL+"full", fmt.Sprintf(`{%q:"hunter22"}`, f.Key), 400), f.Choices...)
		slipped := importList(t, r.server, "", "name,"+f.Key+",bmc_password\nfull,hunter22,\n").Rows[0]
		if slipped.Result != "refused" || slipped.Column != f.Key || strings.Contains(slipped.Problem, "hunter22") {
			t.Errorf("a password that has slipped into %s: %+v", f.Key, slipped)
		}
	}
	r.wantFields("after refusals", sampleOf)
}

func TestChoicesIgnoreLetterCase(t *testing.T) {
	t.Parallel()
	r := withEveryField(t)
	for typed, want := range map[string]string{"Disk": "disk", "Virtual Media": "virtual-media", "NETWORK": "network"} {
		importList(t, r.server, "", "name,Boots by\nfull,"+typed+"\n")
		if m, _ := r.machine("full"); m.BootsBy != want {
			t.Errorf("%s is stored as %q", typed, m.BootsBy)
		}
	}
}

func TestDHCPSettingsSurviveExportAndImport(t *testing.T) {
	t.Parallel()
	const macs = `["02:00:00:00:07:01","02:00:00:00:07:02","02:00:00:00:07:03"]`
	from := newSiteRig(t)
	answer(t, from.server, "PUT", machinesURL+"full", `{"macs":`+macs+`,"address":"10.9.0.5/24",
		"bond_macs":"02-00-00-00-07-01, 020000000702","other_addresses":{"02-00-00-00-07-03":"10.8.0.5"},
		"dhcp":{"hostname":"{name}","router":"10.9.0.1,10.9.0.2","dns@02:00:00:00:07:03":"none","option.150":"text:a=b, c"}}`, 200)
	want, _ := from.machine("full")
	for _, format := range []string{"site", "csv", "yaml", "json"} {
		to := newSiteRig(t)
		if format == "site" {
			to.apply(from.export(), "")
		} else {
			importList(t, to.server, "", call(from.server, "GET", machinesURL+"export?format="+format, "").Body.String())
		}
		if got, _ := to.machine("full"); !reflect.DeepEqual(got.Record, want.Record) {
			t.Errorf("through %s:\ngot  %+v\nwant %+v", format, got.Record, want.Record)
		}
	}
	from.apply("machines: [{name: full, macs: "+macs+"}]", "")
	if m, _ := from.machine("full"); len(m.FurtherAddresses()) != 1 {
		t.Error("a site without other_addresses has removed them")
	}
}
