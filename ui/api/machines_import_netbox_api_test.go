package api_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit/netboxmock"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/apitest"
)

func plannedDevice(id int, nics ...netboxmock.Interface) netboxmock.Device {
	return netboxmock.Device{ID: id, Name: fmt.Sprint("d", id), Status: "planned", Role: "Server", Interfaces: nics}
}

func netBoxNIC(name string, n int, addresses ...string) netboxmock.Interface {
	return netboxmock.Interface{Name: name, MAC: fmt.Sprint("52:54:00:00:00:0", n), Addresses: addresses,
		IsManagement: strings.HasPrefix(name, "m") || name == "idrac"}
}

func listOfDevices(t *testing.T, devices ...netboxmock.Device) string {
	t.Helper()
	return listOfNetBox(t, &netboxmock.Server{Devices: devices})
}

func describeNetwork(m *fleet.Machine) string {
	text, _, _ := strings.Cut(describeImported(m), " map[")
	return text
}

func TestNetBoxAddressesAndInterfaces(t *testing.T) {
	t.Parallel()
	const own, other, outside, bmc = "10.0.0.5/24", "10.0.0.9/24", "203.0.113.5/32", "10.9.0.5/24"
	type nics = []netboxmock.Interface
	for name, c := range map[string]struct {
		nics         nics
		primary, oob string
		other        netboxmock.IP
		want         string
	}{
		"a VIP":                {nics: nics{netBoxNIC("e", 1, other, own)}, other: netboxmock.IP{Role: "vip"}, want: "[M1] " + own + " on M1"},
		"a primary VRRP":       {nics: nics{netBoxNIC("e", 1, other)}, primary: other, other: netboxmock.IP{Role: "vrrp"}, want: "[M1] on M1"},
		"a deprecated primary": {nics: nics{netBoxNIC("e", 1, other, own)}, primary: other, other: netboxmock.IP{Status: "deprecated"}, want: "[M1] " + own + " on M1"},
		"a reserved secondary": {nics: nics{netBoxNIC("e", 1, other)}, other: netboxmock.IP{Status: "reserved", Role: "secondary"}, want: "[M1] " + other + " on M1"},
		"a primary NAT":        {nics: nics{netBoxNIC("e", 1, other, own)}, primary: outside, want: "[M1] " + own + " on M1"},
		"both sides of a NAT":  {nics: nics{netBoxNIC("e", 1, outside), netBoxNIC("f", 2, own)}, primary: outside, want: "[M1 M2] " + own + " on M2"},
		"another host's NAT":   {nics: nics{netBoxNIC("e", 1, outside)}, primary: outside, want: "[M1] on M1"},
		"an unlisted primary":  {nics: nics{netBoxNIC("e", 1)}, primary: other, want: "[M1] " + other + " on M1"},
		"the OS's management":  {nics: nics{netBoxNIC("m1", 1, own), netBoxNIC("m2", 2, bmc)}, primary: own, oob: bmc, want: "[M1] " + own + " on M1 10.9.0.5"},
		"only that":            {nics: nics{netBoxNIC("m1", 1, own)}, primary: own, want: "[M1] " + own + " on M1"},
		"a BMC by its name":    {nics: nics{netBoxNIC("m1", 1, own), netBoxNIC("idrac", 2, bmc)}, want: "[M1] " + own + " on M1 10.9.0.5"},
		"the only management":  {nics: nics{netBoxNIC("e", 1), netBoxNIC("m1", 2, bmc)}, want: "[M1] on M1 10.9.0.5"},
		"a disabled BMC port": {nics: nics{netBoxNIC("m1", 1, own), {Name: "idrac", Addresses: []string{bmc}, IsDisabled: true}}, oob: bmc,
			want: "[M1] " + own + " on M1 10.9.0.5"},
		"a port that is shared": {nics: nics{netBoxNIC("e", 1, bmc, own)}, primary: own, oob: bmc, want: "[M1] " + own + " on M1 10.9.0.5"},
	} {
		for _, version := range []string{"4.0", "4.7"} {
			d := plannedDevice(1, c.nics...)
			d.PrimaryIP4, d.OutOfBandIP = c.primary, c.oob
			d.IPs = map[string]netboxmock.IP{other: c.other, outside: {NATInside: own}}
			node, s := newEmptyServer(t)
			importList(t, s, "", listOfNetBox(t, &netboxmock.Server{Version: version, Devices: []netboxmock.Device{d}}))
			if got := describeNetwork(namedMachine(node, "d1")); got != c.want {
				t.Errorf("%s in NetBox %s: got %s, want %s", name, version, got, c.want)
			}
		}
	}
}

func TestOnlyNetBoxsOwnLabelsGoWithItsValues(t *testing.T) {
	t.Parallel()
	node, s := newEmptyServer(t)
	d := plannedDevice(1, netBoxNIC("e", 1))
	importList(t, s, "", "mac,labels\n"+d.Interfaces[0].MAC+",\"gpu,owner=db\"")
	d.Rack, d.Tags = "R7", []string{"Decommission", "gpu", "env:prod", "tier:1"}
	importList(t, s, "", listOfDevices(t, d))
	answer(t, s, "PUT", "/api/v1/machines/d1", `{"labels": {"env": "test"}}`, http.StatusOK)
	d.Rack, d.Tags = "", []string{"tier:2"}
	importList(t, s, "", listOfDevices(t, d))
	const want = "map[env:test gpu:true owner:db role:Server status:planned tier:2]"
	if got := fmt.Sprint(namedMachine(node, "d1").Labels); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestLabelsOfAnEarlierImportGoToo(t *testing.T) {
	t.Parallel()
	node, s := newEmptyServer(t)
	d := plannedDevice(1, netBoxNIC("e", 1))
	d.Tags = []string{"old"}
	importList(t, s, "", "name,mac,labels\nd1,"+d.Interfaces[0].MAC+",\"old,role=Server,status=planned\"")
	if out := importList(t, s, "?skip_unchanged=true", listOfDevices(t, d)); out.Unchanged != 1 {
		t.Errorf("got %+v, want no change", out.Rows)
	}
	d.Tags = nil
	importList(t, s, "?skip_unchanged=true", listOfDevices(t, d))
	if got := namedMachine(node, "d1").Labels; got["old"] != "" {
		t.Errorf("got %v, want the tag's label to be gone", got)
	}
}

func TestAnAddressFollowsNetBoxOnlyIfConfirmed(t *testing.T) {
	t.Parallel()
	const a, b, c, v6 = "10.0.0.1/24", "10.0.0.2/24", "10.1.0.3/24", "2001:db8::1/64"
	pair := func(first, second, third, fourth []string) string {
		return listOfDevices(t, plannedDevice(1, netBoxNIC("e", 1, first...), netBoxNIC("f", 2, second...)),
			plannedDevice(2, netBoxNIC("e", 3, third...), netBoxNIC("f", 4, fourth...)))
	}
	type ips = []string
	for name, move := range map[string]struct{ from, to, want string }{
		"to an earlier device": {pair(nil, nil, ips{a}, nil), pair(ips{a}, nil, nil, nil), "[M1 M2] " + a + " on M1; [M3 M4] on M3"},
		"IPv6":                 {pair(ips{v6}, nil, nil, nil), pair(nil, nil, ips{v6}, nil), "[M1 M2] on M1; [M3 M4] on M3 " + v6},
		"between further NICs": {pair(ips{a}, nil, ips{b}, ips{c}), pair(ips{a}, ips{c}, ips{b}, nil),
			"[M1 M2] " + a + " on M1 M2:10.1.0.3; [M3 M4] " + b + " on M3"},
		"from a further NIC": {pair(nil, nil, ips{b}, ips{c}), pair(ips{c}, nil, ips{b}, nil), "[M1 M2] " + c + " on M1; [M3 M4] " + b + " on M3"},
		"to a further NIC":   {pair(ips{a}, nil, ips{c}, nil), pair(ips{a}, ips{c}, nil, nil), "[M1 M2] " + a + " on M1 M2:10.1.0.3; [M3 M4] on M3"},
	} {
		node, s := newEmptyServer(t)
		both := func() string {
			return describeNetwork(namedMachine(node, "d1")) + "; " + describeNetwork(namedMachine(node, "d2"))
		}
		importList(t, s, "", move.from)
		before := both()
		if out := importList(t, s, "", move.to); out.Refused != 2 || both() != before {
			t.Errorf("%s: got %s without a confirmation, want %s: %+v", name, both(), before, out.Rows)
		}
		if out := importList(t, s, "?rename=true", move.to); out.Changed != 2 || both() != move.want {
			t.Errorf("%s: got %s, want %s: %+v", name, both(), move.want, out.Rows)
		}
	}
}

func TestABMCAddressFollowsNetBoxOnlyIfConfirmed(t *testing.T) {
	t.Parallel()
	listWithBMCOn := func(device int) string {
		devices := []netboxmock.Device{plannedDevice(1, netBoxNIC("e", 1)), plannedDevice(2, netBoxNIC("e", 2))}
		devices[device].OutOfBandIP = "10.9.0.5/24"
		return listOfDevices(t, devices...)
	}
	node, s := newEmptyServer(t)
	importList(t, s, "", listWithBMCOn(0))
	importList(t, s, "", listWithBMCOn(1))
	if got := namedMachine(node, "d2").BMC; got != "" {
		t.Errorf("d2 has taken the BMC %s without a confirmation", got)
	}
	importList(t, s, "?rename=true", listWithBMCOn(1))
	if from, to := namedMachine(node, "d1").BMC, namedMachine(node, "d2").BMC; from != "" || to != "10.9.0.5" {
		t.Errorf("d1 has the BMC %q, and d2 has %q", from, to)
	}
}

func TestAnAddressGoesWhenItBecomesSharedButNotWhenItIsMissing(t *testing.T) {
	t.Parallel()
	node, s := newEmptyServer(t)
	d := plannedDevice(1, netBoxNIC("e", 1, "10.0.0.1/24"))
	importList(t, s, "", listOfDevices(t, d))
	if out := importList(t, s, "?rename=true", listOfDevices(t, plannedDevice(1, netBoxNIC("e", 1)))); out.Unchanged != 1 {
		t.Errorf("got %+v, want no change", out.Rows)
	}
	d.IPs = map[string]netboxmock.IP{"10.0.0.1/24": {Role: "vip"}}
	importList(t, s, "?rename=true", listOfDevices(t, d))
	if got := namedMachine(node, "d1").Address; got != "" {
		t.Errorf("the machine kept the VIP %s", got)
	}
}

func noteBMCAnswer(t *testing.T, node *apitest.Node, name string) {
	t.Helper()
	m := namedMachine(node, name)
	note := fleet.NotePower{MachineID: m.ID, Seq: m.Power.Seq, Reading: fleet.PowerReading{State: fleet.PowerOn, Verified: true}}
	if _, err := node.Cluster.Propose(t.Context(), note); err != nil {
		t.Fatal(err)
	}
}

func TestImportsAndSitesHaveTheSameRisks(t *testing.T) {
	t.Parallel()
	const mac = "52:54:00:00:00:01"
	for name, c := range map[string]struct {
		name, address, bmc, disk string
		hasAnswered, isRisky     bool
	}{
		"no change":     {"a", "10.0.0.1", "10.9.0.1", "ssd", true, false},
		"a name":        {"b", "10.0.0.1", "10.9.0.1", "ssd", true, true},
		"an address":    {"a", "10.0.0.2", "10.9.0.1", "ssd", true, true},
		"a working BMC": {"a", "10.0.0.1", "10.9.0.2", "ssd", true, true},
		"a silent BMC":  {"a", "10.0.0.1", "10.9.0.2", "ssd", false, false},
		"a disk":        {"a", "10.0.0.1", "10.9.0.1", "hdd", true, true},
	} {
		node, s := newEmptyServer(t)
		importList(t, s, "", "name,mac,ip,bmc,disk\na,"+mac+",10.0.0.1,10.9.0.1,ssd")
		if c.hasAnswered {
			noteBMCAnswer(t, node, "a")
		}
		machine := fmt.Sprintf(`{"name": %q, "macs": [%q], "address": %q, "bmc": %q, "disk": %q}`, c.name, mac, c.address, c.bmc, c.disk)
		imported := importList(t, s, "?dry_run=true", "["+machine+"]").Rows[0].Cautions
		var applied []string
		report := answer(t, s, "POST", "/api/v1/site/apply?dry_run=true", `{"machines": [`+machine+`]}`, http.StatusOK)
		for _, change := range report["changes"].([]any) {
			cautions, _ := change.(map[string]any)["cautions"].([]any)
			for _, caution := range cautions {
				applied = append(applied, caution.(string))
			}
		}
		if (len(imported) > 0) != c.isRisky || !slices.Equal(imported, applied) {
			t.Errorf("%s: an import has the cautions %q, and a site %q; want some: %v", name, imported, applied, c.isRisky)
		}
		if c.isRisky {
			answer(t, s, "POST", "/api/v1/machines/import", "["+machine+"]", http.StatusConflict)
		}
	}
}

func TestATimersImportLeavesOutOnlyRiskyDevices(t *testing.T) {
	t.Parallel()
	devices := netboxmock.Servers(3)
	node, s := newEmptyServer(t)
	importList(t, s, "", listOfDevices(t, devices[:2]...))
	noteBMCAnswer(t, node, "web-00000")
	devices[0].OutOfBandIP = "10.9.7.7/16"
	devices[1].Rack = "R9"
	out := importList(t, s, "", listOfDevices(t, devices...))
	if out.Refused != 1 || out.Changed != 1 || out.Added != 1 || len(out.Rows[0].Cautions) != 1 {
		t.Errorf("got %+v, want a device each to be left out, changed and added", out.Rows)
	}
	if got := namedMachine(node, "web-00000").BMC; got != "10.9.0.1" {
		t.Errorf("the working BMC became %s", got)
	}
}

func TestUnnamedDevicesAreJoinedInAnyOrder(t *testing.T) {
	t.Parallel()
	mock := &netboxmock.Server{Version: "4.7", Devices: netboxmock.Servers(2)}
	mock.Devices[0].Name, mock.Devices[1].Name, mock.Devices[1].AssetTag = "", "", ""
	lists := mock.Exports()
	for _, order := range []string{"devices.csv interfaces.csv", "interfaces.csv devices.csv", "devices.json interfaces.json", "interfaces.json devices.csv"} {
		node, s := newEmptyServer(t)
		for name := range strings.FieldsSeq(order) {
			if out := importList(t, s, "?rename=true", lists[name]); out.Refused > 0 {
				t.Errorf("%s: %s gave %+v", order, name, out.Rows)
			}
		}
		var got []string
		node.Cluster.View(func(st *fleet.State) {
			for _, m := range st.Machines() {
				got = append(got, fmt.Sprint(m.IDs.Serial, " ", slices.Sorted(slices.Values(m.IDs.MACs))))
			}
		})
		slices.Sort(got)
		want := []string{"NB00000 [52:54:00:01:00:01 52:54:00:02:00:01 52:54:00:03:00:01]", "NB00001 [52:54:00:01:00:02 52:54:00:02:00:02 52:54:00:03:00:02]"}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", order, got, want)
		}
	}
}
