package api_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/auth"
	"github.com/lpmos/lpmos/ui/hostlist"
)

const rackList = `Hostname;MAC;Serial;IP;Netmask;Rack;Note;iDRAC IP;iDRAC Password
r7-1;02-00-00-07-00-01 02-00-00-07-01-01;0012345;10.77.0.51;255.255.255.0;r7;=1+1;10.99.0.1;calvin
r7-2.example.com;;ONLY-SERIAL;10.77.0.52;24;r7;;;
`

func importList(t *testing.T, s http.Handler, query, list string) (out api.HostImport) {
	t.Helper()
	w := call(s, "POST", "/api/v1/machines/import"+query, list, "Content-Type", "text/csv")
	if err := json.Unmarshal(w.Body.Bytes(), &out); err != nil || w.Code != 200 {
		t.Fatalf("the import answered %d: %s", w.Code, w.Body)
	}
	return out
}

func TestHostListRowsAreRefusedAlone(t *testing.T) {
	t.Parallel()
	_, s := newGallery(t)
	list := "Host,MAC,IP\na,020000070001,10.77.0.1\nb,02000007000O,\nc,020000070001,\nd,020000070004,10.77.0.1\n=e,020000070005,\na,020000070006,\ng,020000070007,\n"
	for _, step := range []struct{ query, good string }{{"?dry_run=true", "added"}, {"", "added"}, {"", "unchanged"}} {
		out, got := importList(t, s, step.query, list), ""
		for _, r := range out.Rows {
			got += fmt.Sprintf("%d %s %s,", r.Line, r.Result, r.Column)
		}
		want := fmt.Sprintf("2 %s ,3 refused MAC,4 refused MAC,5 refused IP,6 refused Host,7 refused Host,8 %[1]s ,", step.good)
		if got != want || out.Refused != 5 {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
	answer(t, s, "POST", "/api/v1/machines/import", "Dear Anna", 400)
	answer(t, s, "POST", "/api/v1/machines/import?dryrun=true", list, 400)
	answer(t, s, "POST", "/api/v1/machines/import", strings.Repeat("\n", hostlist.MaxBytes+1), 413)
}

func TestHostListExportsChangeNothing(t *testing.T) {
	t.Parallel()
	_, s := newGallery(t)
	if out := importList(t, s, "", rackList); out.Added != 2 {
		t.Fatalf("%+v", out)
	}
	if out := importList(t, s, "", "mac,ip\n02:00:00:07:01:01,10.77.0.51"); out.Changed != 1 {
		t.Fatalf("the address did not move to the second card: %+v", out)
	}
	for _, path := range []string{"", "/r7-1", "/export", "/export?format=yaml", "/export?format=json", "/export?format=dnsmasq", "/export?format=isc", "/export?format=kea"} {
		out := importList(t, s, "", call(s, "GET", "/api/v1/machines"+path, "").Body.String())
		if out.Unchanged != len(out.Rows) || out.Warnings != nil || out.UnknownColumns != nil {
			t.Errorf("%s: %+v", path, out)
		}
	}
	got := call(s, "GET", "/api/v1/machines/export?format=hosts&domain=lab.test&select=rack%3Dr7+r7-*", "").Body.String()
	if want := "10.77.0.51\tr7-1.lab.test r7-1\n10.77.0.52\tr7-2.example.com\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	answer(t, s, "GET", "/api/v1/machines/export?format=zone&domain=a%0Ab", "", 400)
	answer(t, s, "GET", "/api/v1/machines/export?select=statee:lost", "", 400)
}

func TestHostListBMCsAreForAdmins(t *testing.T) {
	t.Parallel()
	_, admin := newGallery(t)
	operator := auth.As(auth.Caller{Name: "otto", Role: fleet.Operator}, admin)
	if out := importList(t, operator, "", rackList); out.Added != 2 || !strings.Contains(fmt.Sprint(out.Warnings), "only an admin") {
		t.Errorf("%+v", out)
	}
	if out := importList(t, admin, "?unknown_as_labels=true", rackList); out.Changed != 1 {
		t.Errorf("%+v", out)
	}
	for _, format := range []string{"csv", "yaml", "json", "ansible"} {
		path := "/api/v1/machines/export?format=" + format
		if got := call(admin, "GET", path, "").Body.String(); !strings.Contains(got, "10.99.0.1") || strings.Contains(got, "calvin") {
			t.Errorf("an admin gets %s", got)
		}
		if got := call(operator, "GET", path, "").Body.String(); strings.Contains(got, "10.99.0.1") || !strings.Contains(got, "r7-1") {
			t.Errorf("an operator gets %s", got)
		}
	}
}
