package api_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/netreport/netreporttest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// The node's network has the router and DNS server 10.77.0.1.
const oldServerFile = `use-host-decl-names on; default-lease-time 604800; max-lease-time 604800;
subnet 10.77.0.0 netmask 255.255.255.0 { option routers 10.77.0.1; option domain-name-servers 10.77.0.1; }
host a { hardware ethernet 02:00:00:07:00:01; fixed-address 10.77.0.21; }
host b { hardware ethernet 02:00:00:07:00:02; fixed-address 10.77.0.22; option routers 10.77.0.254; }
`

func migrationServer(t *testing.T) *api.Server {
	t.Helper()
	s, err := api.New(netreporttest.With(apitest.NewNode().Config()))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// wantImport compares the machines' own options, and the listed differences. The import must have asked for cells.
func wantImport(t *testing.T, out types.HostImport, options, differences string) {
	t.Helper()
	var own, listed []string
	for _, r := range out.Rows {
		for _, c := range r.Cells {
			if c.Field == "dhcp_options" {
				own = append(own, c.Value)
			}
		}
	}
	for _, d := range out.DHCPDifferences {
		listed = append(listed, fmt.Sprintf("%s %s>%s %v", d.Option, d.Old, d.New, d.Examples))
	}
	if got := strings.Join(own, "; "); got != options || out.Refused > 0 {
		t.Errorf("got the options %q, want %q: %+v", got, options, out.Rows)
	}
	if got := strings.Join(listed, "; "); got != differences {
		t.Errorf("got the differences %q, want %q", got, differences)
	}
}

func TestImportOverridesOnlyWhatDiffers(t *testing.T) {
	t.Parallel()
	const both = "hostname=a; hostname=b router=10.77.0.254"
	edited := func(from, to string) string { return strings.ReplaceAll(oldServerFile, from, to) }
	withoutDNS := edited("option domain-name-servers 10.77.0.1;", "")
	const table = "name,mac,ip,gateway,dns\nb,020000070002,10.77.0.22,10.77.0.254,10.77.0.1"
	for _, c := range []struct{ name, query, file, options, differences string }{
		{"the same network", "", oldServerFile, both, ""},
		{"other options", "", edited("604800;", "600; option ntp-servers 10.0.0.1;"), both,
			"ntp-servers 10.0.0.1> [a b]; dhcp-lease-time 10m>7d [a b]"},
		{"another mask", "", edited("255.255.255.0", "255.255.0.0"), both, "subnet-mask 255.255.0.0>255.255.255.0 [a b]"},
		{"a DNS server's name", "", edited("servers 10.77.0.1", "servers ns.lab"), both, "domain-name-servers ns.lab>10.77.0.1 [a b]"},
		{"no DNS", "", withoutDNS, both, "domain-name-servers >10.77.0.1 [a b]"},
		{"no DNS, adopted", "&adopt=true", withoutDNS, "dns=none hostname=a; dns=none hostname=b router=10.77.0.254", ""},
		{"DNS may be included", "&adopt=true", withoutDNS + `include "x";`, both, ""},
		{"a network that is not set up", "", edited("10.77.", "10.8."), "hostname=a; hostname=b router=10.8.0.254",
			"subnet-mask 255.255.255.0> [a b]; routers 10.8.0.1> [a]; domain-name-servers 10.8.0.1> [a b]"},
		{"NICs that disagree", "", edited("host b", "host a"), "hostname=a router@02:00:00:07:00:02=10.77.0.254", ""},
		{"routers left out", "&column=routers=-", oldServerFile, "hostname=a; hostname=b", "routers 10.77.0.254>10.77.0.1 [b]"},
		{"a table", "", table, "", ""},
		{"a table, adopted", "&adopt=true", table, "hostname=b router=10.77.0.254", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := migrationServer(t)
			for _, dryRun := range []string{"true", "false", "false"} {
				wantImport(t, importList(t, s, "?cells=true&dry_run="+dryRun+c.query, c.file), c.options, c.differences)
			}
		})
	}
}

func TestOnlyNewMachinesFromADHCPServerBootFromDisk(t *testing.T) {
	t.Parallel()
	node := apitest.NewNode()
	s, err := api.New(netreporttest.With(node.Config()))
	if err != nil {
		t.Fatal(err)
	}
	importList(t, s, "", "name,mac\na,020000070001")
	importList(t, s, "", oldServerFile)
	importList(t, s, "", "dhcp-host=02:00:00:07:00:03,c,10.77.0.23")
	importList(t, s, "", `{"Dhcp4": {"reservations": [{"hw-address": "02:00:00:07:00:04", "ip-address": "10.77.0.24", "hostname": "d"}]}}`)
	node.Cluster.View(func(st *fleet.State) {
		for i, want := range []fleet.BootAction{fleet.BootAgent, fleet.BootLocal, fleet.BootLocal, fleet.BootLocal} {
			if got := st.Boot(fmt.Sprint("02:00:00:07:00:0", i+1)); got.Action != want {
				t.Errorf("machine %d: got %+v, want %s", i+1, got, want)
			}
		}
	})
}

func TestImportByAnOperatorSetsNoRouter(t *testing.T) {
	t.Parallel()
	admin := migrationServer(t)
	operator := auth.As(auth.Caller{Name: "otto", Role: people.Operator}, admin)
	const query, both = "?cells=true&adopt=true", "hostname=a; hostname=b router=10.77.0.254"
	wantImport(t, importList(t, operator, query, oldServerFile), "hostname=a; hostname=b", "routers 10.77.0.254>10.77.0.1 [b]")
	wantImport(t, importList(t, admin, query, oldServerFile), both, "")
	wantImport(t, importList(t, operator, query, oldServerFile), both, "")
	usual := strings.ReplaceAll(oldServerFile, ".254", ".1")
	wantImport(t, importList(t, operator, query, usual), both, "routers 10.77.0.1>10.77.0.254 [b]")
	wantImport(t, importList(t, admin, query, usual), "hostname=a; hostname=b", "")
}

func TestImportLeavesKnownMachinesUntilTheyOptIn(t *testing.T) {
	t.Parallel()
	const unserved = "routers 10.77.0.254>10.77.0.1 [b]; host-name a> [a]; host-name b> [b]"
	s := migrationServer(t)
	importList(t, s, "", "name,mac\na,020000070001\nb,020000070002")
	wantImport(t, importList(t, s, "?cells=true", oldServerFile), "", unserved)
	wantImport(t, importList(t, s, "?cells=true&adopt=true", oldServerFile), "hostname=a; hostname=b router=10.77.0.254", "")
}

func TestImportOfAnExportKeepsBondsAndOptions(t *testing.T) {
	t.Parallel()
	s := migrationServer(t)
	importList(t, s, "", oldServerFile+`host a { hardware ethernet 02:00:00:07:00:03; fixed-address 10.77.0.21; }
		host a { hardware ethernet 02:00:00:07:00:04; fixed-address 10.77.0.24; option domain-name-servers 10.5.0.1, 10.5.0.2; }`)
	for _, format := range []string{"csv", "yaml", "json", "dnsmasq", "isc", "kea"} {
		path := "/api/v1/machines/export?format=" + format
		want := call(s, "GET", path, "").Body.String()
		if out := importList(t, s, "?dry_run=true", want); out.Unchanged != 2 {
			t.Errorf("%s: got %+v, want two unchanged machines", format, out.Rows)
		}
		other := migrationServer(t)
		importList(t, other, "", want)
		if got := call(other, "GET", path, "").Body.String(); got != want || !strings.Contains(got, "10.5.0.2") {
			t.Errorf("%s: got\n%s\nwant\n%s", format, got, want)
		}
	}
}

func TestImportGroupsValuesThatVary(t *testing.T) {
	t.Parallel()
	var file []byte
	for i := range 50 {
		file = fmt.Appendf(file, "host h%d { hardware ethernet 02:00:00:07:00:%02[1]x; filename \"f%[1]d\"; }\n", i)
	}
	got := importList(t, migrationServer(t), "", string(file)).DHCPDifferences
	if len(got) != 9 || got[0].Hosts != 42 {
		t.Errorf("got %+v, want 8 values and one line for the other 42", got)
	}
}
