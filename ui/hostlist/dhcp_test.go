package hostlist

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// The system test TestMigrationKeepsDHCPResponses compares these rules with the real servers.
var serverFiles = []listCase{
	{"dhcpd's scopes", `option domain-name "global"; option rack code 224 = text; default-lease-time 100000;
		shared-network n { option domain-name "shared"; subnet 10.0.0.0 netmask 255.255.255.0 { option routers 10.0.0.1, 10.0.0.2; } }
		group { use-host-decl-names on; option rack "r7"; host a { hardware ethernet M1; fixed-address 10.0.0.5; } }
		host b { hardware ethernet M2; fixed-address 10.1.0.5; }`,
		"a 10.0.0.5 domain=shared hostname=a lease_time=86400 netmask=255.255.255.0 option.224=r7 router=10.0.0.1,10.0.0.2; " +
			"b 10.1.0.5 domain=global lease_time=86400", ""},
	{"dhcpd's conditions", `class "c" { option routers 10.0.0.9; }
		host a { hardware ethernet M1; if option user-class = "iPXE" { filename "x"; } option host-name = concat("a", "b"); }`,
		"a hostname=(not evaluated)", `(lines 1, 2); check whether any host needs their values for "filename", "host-name", "routers"`},
	{"a journal", `host a { dynamic; hardware ethernet M1; fixed-address 10.0.0.5; }
		host b { dynamic; hardware ethernet M2; fixed-address 10.0.0.6; }
		host a { dynamic; deleted; }
		host a { dynamic; hardware ethernet M1; fixed-address 10.0.0.7; }
		host a { dynamic; hardware ethernet M3; fixed-address 10.0.0.6; supersede host-name = "a.lab";
			supersede server.next-server = 0a:00:00:02; supersede routers = concat (0a:00:00:01, a:0:0:3); }
		host b { dynamic; deleted; }`,
		"a.lab 10.0.0.6 hostname=a.lab next_server=10.0.0.2 router=10.0.0.1,10.0.0.3", `as deleted: "b"`},
	{"a journal reuses a MAC", "host a { dynamic; hardware ethernet M1; }\nhost b { dynamic; hardware ethernet M1; }", "b", "line 1 was skipped"},
	{"dnsmasq's defaults", "dhcp-host=M1,a.lab,10.0.0.5\ndhcp-range=10.0.0.100,10.0.0.199\ndomain=lab\nport=0",
		"a.lab 10.0.0.5 domain=lab hostname=a lease_time=3600 option.28=(subnet broadcast address) router=(dnsmasq's own address)", ""},
	{"dnsmasq's tags", `dhcp-host=M1,set:x,10.0.0.5,infinite
		dhcp-range=set:lan,10.0.0.0,static,255.255.0.0,12h
		listen-address=10.0.9.9
		tag-if=set:y,tag:x
		dhcp-option=tag:y,option:dns-server,0.0.0.0,10.0.0.0
		dhcp-option=lan,6,10.0.0.53
		dhcp-option=lan,3
		dhcp-option=3,10.0.0.1
		dhcp-option=tag:!x,15,lab
		dhcp-option=28,"a #b" # c
		dhcp-option=tag:eth1,42,10.0.0.1`,
		"10.0.0.5 dns=10.0.9.9,10.0.0.0 lease_time=4294967295 netmask=255.255.0.0 option.28=a #b router=", "(line 11)"},
	{"Kea's scopes", `{"Dhcp4": {"ddns-qualifying-suffix": "lab.", "option-data": [{"code": 15, "data": "global"}],
		"client-classes": [{"name": "c", "option-data": [{"code": 15, "data": "class"}, {"code": 3, "data": "10.0.0.9"}]},
			{"name": "t", "test": "x", "boot-file-name": "f"}],
		"subnet4": [{"subnet": "10.0.0.0/24", "option-data": [{"name": "routers", "data": "10.0.0.1"}],
			"pools": [{"pool": "10.0.0.0/28", "option-data": [{"code": 6, "csv-format": false, "data": "0A000035"}]}]}],
		"reservations": [{"hw-address": "M1", "ip-address": "10.0.0.5", "hostname": "A", "client-classes": ["c"]}]}}`,
		"A 10.0.0.5 dns=10.0.0.53 domain=class hostname=a.lab lease_time=7200 netmask=255.255.255.0 router=10.0.0.1", "(line 3)"},
}

func sortedPairs(m map[string]string) (text string) {
	for _, key := range slices.Sorted(maps.Keys(m)) {
		text += " " + key + "=" + m[key]
	}
	return text
}

func (c listCase) checkAs(t *testing.T, describe func(Row) string) {
	t.Helper()
	list, err := ReadWith([]byte(withMACs.Replace(c.list)), Options{})
	if err != nil {
		t.Fatalf("%s: %v", c.name, err)
	}
	var rows []string
	said := list.Warnings
	for _, r := range list.Rows {
		rows = append(rows, strings.Join(strings.Fields(withoutMACs.Replace(describe(r)+r.Problem)), " "))
		said = append(said, r.Warnings...)
	}
	if got := strings.Join(rows, "; "); got != c.rows {
		t.Errorf("%s:\ngot  %s\nwant %s", c.name, got, c.rows)
	}
	if !strings.Contains(strings.Join(said, "\n"), c.says) || (c.says == "" && said != nil) {
		t.Errorf("%s: got the warnings %q, want %q", c.name, said, c.says)
	}
}

func TestEffectiveOptions(t *testing.T) {
	t.Parallel()
	for _, c := range serverFiles {
		c.checkAs(t, func(r Row) string { return r.Name + " " + r.IP() + sortedPairs(r.Reservations[0].Options) })
	}
}

func TestWorkGrowsWithTheHosts(t *testing.T) {
	t.Parallel()
	var file []byte
	for i := range 5000 { // options times hosts would be over maxSteps
		file = fmt.Appendf(file, "dhcp-host=52:54:00:00:%02x:%02x,set:t%d\ndhcp-option=tag:t%[3]d,15,d%[3]d\n", i/256, i%256, i)
	}
	list, err := ReadWith(file, Options{})
	if err != nil {
		t.Fatal(err)
	}
	if got := list.Rows[4999].Reservations[0].Options["domain"]; got != "d4999" {
		t.Errorf("got the domain %q, want d4999", got)
	}
}
