package api_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
	"github.com/lpmos/lpmos/ui/hostlist"
)

const rackList = `Hostname;MAC;Serial;IP;Netmask;Rack;Note;iDRAC IP;iDRAC Password
r7-1;02-00-00-07-00-01 02-00-00-07-01-01;0012345;10.77.0.51;255.255.255.0;r7;=1+1;10.99.0.1;calvin
r7-2.example.com;;ONLY-SERIAL;10.77.0.52;24;r7;;;
`

func importList(t *testing.T, s http.Handler, query, list string) (out types.HostImport) {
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
	inventory := call(s, "GET", "/api/v1/machines/export?format=ansible-yaml", "").Body.String()
	if out := importList(t, s, "", inventory); out.Unchanged != len(out.Rows) || out.Unchanged == 0 {
		t.Errorf("the inventory: %+v", out)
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
	operator := auth.As(auth.Caller{Name: "otto", Role: people.Operator}, admin)
	if out := importList(t, operator, "", rackList); out.Added != 2 || !strings.Contains(fmt.Sprint(out.Warnings), "only an admin") {
		t.Errorf("%+v", out)
	}
	if out := importList(t, admin, "?unknown_as_labels=true", rackList); out.Changed != 1 {
		t.Errorf("%+v", out)
	}
	for _, format := range []string{"csv", "yaml", "json", "ansible", "ansible-yaml"} {
		path := "/api/v1/machines/export?format=" + format
		if got := call(admin, "GET", path, "").Body.String(); !strings.Contains(got, "10.99.0.1") || strings.Contains(got, "calvin") {
			t.Errorf("an admin gets %s", got)
		}
		if got := call(operator, "GET", path, "").Body.String(); strings.Contains(got, "10.99.0.1") || !strings.Contains(got, "r7-1") {
			t.Errorf("an operator gets %s", got)
		}
	}
}

func TestAValueThatNamesNoDiskIsNotStored(t *testing.T) {
	t.Parallel()
	_, s := recordGallery(t)
	for warning, values := range map[string][]string{
		"can change between boots": {"/dev/sda", "sda", "SDA", "sdb1", "sdaa", "vda", "xvda", "hda", "nvme0n1", "nvme0", "mmcblk0", "md0", "sda sdb", "dev/sda"},
		"does not identify a specific disk": {"480GB", "480 GB", "960G", "1.92TB", "2x960GB SSD", "2 x 1,92 TB NVMe", "2×480GB", "SSD-480GB", "480GBSSD", "2x SSD", "RAID1",
			"BOSS-N1", "Samsung PM893", `2.5" SATA`, "auto"},
		"": {"S3EVNX0K500480G", "SDA12345", "WD-WCC4N1234T", "PHYF830403RG480BGN", "BTYF01230GB1", "drive-scsi0", "0x5000c500a1b2c3d4", "eui.0025388b91b2c3d4", "QM 0001",
			"pci-0000:00:1f.2-ata-1", "/dev/disk/by-id/ata-Samsung_SSD_860_500GB_S3Z1", "hdd", "nvme", "smallest ssd", "ssd <1TB", "400GB-1TB", "size=480GB", "<= 1TB", "model=*BOSS*"},
	} {
		for _, value := range values {
			list, _ := json.Marshal([]map[string]string{{"mac": "02:00:00:07:00:01", "disk": value}})
			r := importList(t, s, "?dry_run=true", string(list)).Rows[0]
			stored := strings.Contains(fmt.Sprint(r.Changes), "disk")
			if r.Result != "added" || stored != (warning == "") || !strings.Contains(fmt.Sprint(r.Warnings), warning) {
				t.Errorf("%s: %s %s %q %q", value, r.Result, r.Problem, r.Changes, r.Warnings)
			}
		}
	}
	for value, warns := range map[string]bool{"NO-SUCH-SERIAL": true, ">900TB": true, "smallest": false} {
		r := importList(t, s, "?dry_run=true", "name,disk\nweb-1,"+value).Rows[0]
		if strings.Contains(fmt.Sprint(r.Warnings), "no disk on this machine matches") != warns || r.Result != "changed" {
			t.Errorf("%s: %s %q", value, r.Result, r.Warnings)
		}
	}
}

func TestARowThatRenamesAMachineSaysSo(t *testing.T) {
	t.Parallel()
	_, s := recordGallery(t)
	importList(t, s, "", "name,mac,serial\ndb-7,020000070001,\n,020000070002,\ndb-9,,SN-9")
	answer(t, s, "POST", "/api/v1/machines/import", "name,mac\nweb-07,020000070001", 409, "Content-Type", octets)
	for _, query := range []string{"?dry_run=true", "?rename=true"} {
		got := ""
		for _, r := range importList(t, s, query, "name,mac,serial\nweb-07,020000070001,\nweb-08,020000070002,\nweb-09,,SN-9").Rows {
			got += fmt.Sprint(r.Renames, r.Warnings)
		}
		if want := "db-7[renames db-7 to web-07 (matched by MAC)][]db-9[renames db-9 to web-09 (matched by serial)]"; got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestSwappedSerialsAreNoTwins(t *testing.T) {
	t.Parallel()
	_, s := recordGallery(t)
	importList(t, s, "", "mac,serial\n020000070001,SN-1\n020000070002,SN-2")
	if out := importList(t, s, "", "mac,serial\n020000070001,SN-2\n020000070002,SN-1"); out.Changed != 2 || len(out.Rows[0].Warnings) > 0 {
		t.Errorf("%+v", out)
	}
	if out := importList(t, s, "", "mac,serial\n020000070001,SN-1\n020000070002,SN-1"); len(out.Rows[0].Warnings) != 1 {
		t.Errorf("%+v", out)
	}
}

func TestARowThatCannotBeReadIsNamedAsTheCause(t *testing.T) {
	t.Parallel()
	_, s := recordGallery(t)
	importList(t, s, "", "name,mac,ip\na,020000070001,10.1.0.1\nb,020000070002,10.1.0.2\nc,020000070003,10.1.0.3")
	out := importList(t, s, "", "name,mac,ip\na,020000070001,10.1.0.2\nb,020000070002,10.1.0.3\nc,020000070003,10.1.0.444")
	for row, want := range []string{"b still has the address 10.1.0.2 because its change depends on machine c,", "c still has the address 10.1.0.3 because its row was rejected"} {
		if got := out.Rows[row].Problem; !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestColumnsAreMapped(t *testing.T) {
	t.Parallel()
	_, s := recordGallery(t)
	const list = "Box,\"Card, first\",Where\nb-1,020000070001,r7\n"
	refusal := answer(t, s, "POST", "/api/v1/machines/import?column=Nowhere%3Dmac", "name,Where\nb-1,r7\n", 400)
	if got := fmt.Sprint(refusal["columns"]); !strings.Contains(got, "example:r7 name:Where") {
		t.Errorf("the refusal has the columns %s", got)
	}
	out := importList(t, s, "?column=Box%3Dname&column=Card,+first%3Dmac&column=Where%3Dlabel:rack", list)
	if got := fmt.Sprint(out.Columns); out.Added != 1 || got != "[{Box name b-1 false} {Card, first mac 020000070001 false} {Where label:rack r7 false}]" {
		t.Errorf("%d added, with the columns %s", out.Added, got)
	}
	if got := answer(t, s, "POST", "/api/v1/machines/import", "", 400)["detail"]; got != "the host list is empty; check that the file was saved" {
		t.Error(got)
	}
}

func TestARefusedListHasItsReasonWithoutTheFlag(t *testing.T) {
	t.Parallel()
	_, s := recordGallery(t)
	for list, want := range map[string]string{
		"Box,Where\nb-1,r7\n":                              "no column was recognized as a name, MAC address or serial number",
		"boxes:\n- {id: a, info: {hw: 02:00:00:07:00:01}}": "no hosts found in the file: no key was recognized as a MAC address or serial number",
		"02:00:00:07:00:01,root,calvin,10.9.0.1":           "the list has no recognized header, and column 2 appears to contain usernames, so the names and addresses may belong to BMCs",
		"name,ip,rack,ip\na,10.1.0.1,r7,10.9.0.1":          `the header has duplicate names, so it is unclear which of "ip (2)", "ip (4)" describe the host`,
	} {
		refusal := answer(t, s, "POST", "/api/v1/machines/import", list, 400)
		advice, found := strings.CutPrefix(fmt.Sprint(refusal["detail"]), want+"; ")
		if refusal["reason"] != want || !found || !strings.Contains(advice, "--column") {
			t.Errorf("%q has the reason %q and the detail %q, want %q", list, refusal["reason"], refusal["detail"], want)
		}
	}
	refusal := answer(t, s, "POST", "/api/v1/machines/import?column=Nowhere%3Dmac", "name,Where\nb-1,r7\n", 400)
	if refusal["reason"] != nil {
		t.Errorf("%q gives no advice, but has the reason %q", refusal["detail"], refusal["reason"])
	}
}
