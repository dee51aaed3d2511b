package api_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit/netboxmock"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/hostlist/netbox"
)

func newEmptyServer(t testing.TB) (*apitest.Node, *api.Server) {
	t.Helper()
	node := apitest.NewNode()
	s, err := api.New(node.Config())
	if err != nil {
		t.Fatal(err)
	}
	return node, s
}

func fetchNetBox(t testing.TB, mock *netboxmock.Server, token string) (string, error) {
	t.Helper()
	server := httptest.NewServer(mock)
	defer server.Close()
	c, err := netbox.NewClient(server.URL, token, nil)
	if err != nil {
		t.Fatal(err)
	}
	list, err := c.Fetch(t.Context(), url.Values{"role": {"server"}})
	if err != nil {
		return "", err
	}
	return string(list.Bytes()), nil
}

func listOfNetBox(t testing.TB, mock *netboxmock.Server) string {
	t.Helper()
	list, err := fetchNetBox(t, mock, netboxmock.TokenV1)
	if err != nil {
		t.Fatal(err)
	}
	return list
}

func namedMachine(node *apitest.Node, name string) (m *fleet.Machine) {
	node.Cluster.View(func(st *fleet.State) {
		m = append(st.MachinesByName(name), fleet.NoMachine)[0]
	})
	return m
}

func logIndex(node *apitest.Node) (index uint64) {
	node.Cluster.View(func(st *fleet.State) { index = st.Index() })
	return index
}

// The primary addresses are on the second NIC, and the out-of-band address is on the second management interface.
var awkwardDevice = netboxmock.Device{ID: 1, Name: "db-1", Serial: "S1", AssetTag: "A-1", Status: "active", Role: "Server",
	Site: "Hall 2", Rack: "R7", Facility: "F.1", Position: 7, Tags: []string{"Big Mem", "env:prod"},
	PrimaryIP4: "10.20.0.5/24", PrimaryIP6: "2001:db8::5/64", OutOfBandIP: "10.9.0.5/24",
	Interfaces: []netboxmock.Interface{
		{Name: "docker0", Type: "bridge", MAC: "02:42:00:00:00:01"},
		{Name: "eno1", MAC: "52:54:00:00:00:01", Addresses: []string{"10.30.0.5/24", "2001:db8:30::5/64"}},
		{Name: "eno2", MAC: "52:54:00:00:00:02", Addresses: []string{"10.20.0.5/24", "2001:db8::5/64"}, HasNoPrimaryMAC: true},
		{Name: "eno3", MAC: "52:54:00:00:00:03", IsDisabled: true},
		{Name: "aux", MAC: "52:54:00:00:00:0E", IsManagement: true, Addresses: []string{"10.8.0.5/24"}},
		{Name: "iDRAC", MAC: "52:54:00:00:00:0F", IsManagement: true, Addresses: []string{"10.9.0.5/24"}},
	}}

func describeImported(m *fleet.Machine) string {
	others := fmt.Sprint(m.OtherAddresses, m.WaitingAddresses)
	others = strings.NewReplacer("map[", "", "]", "").Replace(others)
	text := fmt.Sprintln(m.IDs.Serial, slices.Sorted(slices.Values(m.IDs.MACs)), m.Address, "on", m.AddressCard(), m.Address6,
		m.BMC, m.BondMACs, others, m.Labels, m.Note, m.BootsBy)
	return strings.Join(strings.Fields(strings.ReplaceAll(text, "52:54:00:00:00:0", "M")), " ")
}

func TestNetBoxSourcesAgreeInAnyOrder(t *testing.T) {
	t.Parallel()
	const want = "S1 [M1 M2 Me] 10.20.0.5/24 on M2 2001:db8::5/64 10.9.0.5 M1:10.30.0.5 Me:10.8.0.5 " +
		"map[asset-tag:A-1 big-mem:true env:prod rack:R7 role:Server site:Hall 2 status:active unit:7] disk"
	for _, version := range []string{"4.0", "4.6", "4.7"} {
		mock := &netboxmock.Server{Version: version, Devices: []netboxmock.Device{awkwardDevice}}
		lists := mock.Exports()
		lists["api"] = listOfNetBox(t, mock)
		for _, order := range []string{
			"api", "devices.csv interfaces.csv", "interfaces.csv devices.csv", "interfaces.csv devices.json", "interfaces.csv api",
			"devices.json api", "interfaces.json api", "devices.csv interfaces.json interfaces.csv", "interfaces.json devices.json interfaces.csv",
		} {
			node, s := newEmptyServer(t)
			for name := range strings.FieldsSeq(order) {
				if out := importList(t, s, "?rename=true", lists[name]); out.Refused > 0 || len(out.Rows) != 1 {
					t.Errorf("%s, %s: %s gave %+v", version, order, name, out.Rows)
				}
			}
			if got := describeImported(namedMachine(node, "db-1")); got != want {
				t.Errorf("%s, %s:\ngot  %s\nwant %s", version, order, got, want)
			}
			importList(t, s, "", lists["api"]) // which notes its labels
			for name, list := range lists {
				before := logIndex(node)
				if out := importList(t, s, "?skip_unchanged=true", list); out.Unchanged != 1 || logIndex(node) != before+1 {
					t.Errorf("%s, %s, then %s: got %+v and %d log entries, want no change and one entry", version, order, name, out.Rows, logIndex(node)-before)
				}
			}
		}
	}
}

func TestNetBoxBondsAndVLANs(t *testing.T) {
	t.Parallel()
	mock := &netboxmock.Server{Devices: []netboxmock.Device{{ID: 1, Name: "a", Status: "staged", Role: "Server", Site: "x",
		PrimaryIP4: "10.20.0.5/24", Interfaces: []netboxmock.Interface{
			{Name: "eno1", MAC: "52:54:00:00:00:01", Addresses: []string{"10.30.0.5/24"}},
			{Name: "spare", MAC: "52:54:00:00:00:04"},
			{Name: "eno2", MAC: "52:54:00:00:00:02", LAG: "bond0"},
			{Name: "eno3", MAC: "52:54:00:00:00:03", LAG: "bond0"},
			{Name: "bond0", Type: "lag", Addresses: []string{"10.40.0.5/24"}},
			{Name: "vlan7", Type: "virtual", Parent: "bond0", Addresses: []string{"10.20.0.99/24", "10.20.0.5/24"}},
		}}}}
	node, s := newEmptyServer(t)
	importList(t, s, "", listOfNetBox(t, mock))
	const want = "[M1 M2 M3 M4] 10.20.0.5/24 on M2 M2 M3 M1:10.30.0.5 map[role:Server site:x status:staged]"
	if got := describeImported(namedMachine(node, "a")); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	for name, list := range mock.Exports() { // in which nothing ties the VLAN to a NIC
		if out := importList(t, s, "", list); out.Unchanged != 1 {
			t.Errorf("%s: got %+v, want no change", name, out.Rows)
		}
	}
}

func TestNetBoxStatusCountsForNewMachinesOnly(t *testing.T) {
	t.Parallel()
	statuses := []string{"planned", "staged", "inventory", "active", "offline", "failed", "decommissioning", "custom"}
	mock := &netboxmock.Server{Devices: netboxmock.Servers(len(statuses))}
	for i, status := range statuses {
		mock.Devices[i].Status = status
	}
	lists := mock.Exports()
	for _, first := range []string{listOfNetBox(t, mock), lists["devices.csv"], lists["devices.json"]} {
		node, s := newEmptyServer(t)
		importList(t, s, "", first)
		// Later, the statuses are the other way round.
		later := &netboxmock.Server{Devices: slices.Clone(mock.Devices)}
		for i := range later.Devices {
			later.Devices[i].Status = statuses[len(statuses)-1-i]
		}
		if out := importList(t, s, "", listOfNetBox(t, later)); out.Changed != len(statuses) {
			t.Errorf("got %+v, want every status to change", out.Rows)
		}
		for i, d := range mock.Devices {
			m := namedMachine(node, d.Name)
			if (m.BootsBy == "disk") != (i >= 3) || m.Protected != (d.Status == "active") {
				t.Errorf("a device that was %s has boots_by %q, and protection %v", d.Status, m.BootsBy, m.Protected)
			}
		}
		answer(t, s, "POST", "/api/v1/machines/web-00003/unprotect", "", http.StatusOK)
		importList(t, s, "", first)
		if namedMachine(node, "web-00003").Protected {
			t.Error("an import protected a machine again")
		}
	}
}

func TestNetBoxDoesNotTakeOverOtherMachines(t *testing.T) {
	t.Parallel()
	mock := &netboxmock.Server{Devices: []netboxmock.Device{awkwardDevice}}
	lists := mock.Exports()
	withoutSerial := &netboxmock.Server{Devices: []netboxmock.Device{awkwardDevice}}
	withoutSerial.Devices[0].Serial = ""
	for _, c := range []struct{ existing, list string }{
		{"name,mac\ndb-1,52:54:00:00:99:01", lists["interfaces.csv"]},
		{"name,serial\ndb-1,OTHER", lists["devices.csv"]},
		{"name,serial,asset tag\ndb-1,OTHER,A-2", lists["interfaces.csv"]},
		{"name,serial,site\ndb-1,OTHER,Hall 1", listOfNetBox(t, withoutSerial)},
		{"name,serial,site\ndb-1,OTHER,Hall 1", withoutSerial.Exports()["devices.csv"]},
		{"name,mac,site\ndb-1,52:54:00:00:99:01,Hall 1", lists["devices.csv"]},
		{"name,mac,site\ndb-1,52:54:00:00:99:01,Hall 1", strings.Replace(lists["devices.csv"], ",S1,", ",Not Specified,", 1)},
		{"name,serial\ndb-1,OTHER", listOfNetBox(t, mock)},
		{"name,serial\ndb-1,OTHER", "name,mac\ndb-1,52:54:00:00:99:01"},
	} {
		_, s := newEmptyServer(t)
		importList(t, s, "", c.existing)
		if out := importList(t, s, "?rename=true", c.list); out.Refused != 1 {
			t.Errorf("after %q: got %+v, want a refusal", c.existing, out.Rows)
		}
	}
}

func TestNetBoxNamesakesAreNotJoinedByName(t *testing.T) {
	t.Parallel()
	mock := &netboxmock.Server{Devices: netboxmock.Servers(2)}
	mock.Devices[1].Name, mock.Devices[1].Site, mock.Devices[1].Serial = "web-00000", "Hall 3", ""
	mock.Devices[0].AssetTag, mock.Devices[1].AssetTag = "", ""
	lists := mock.Exports()
	node, s := newEmptyServer(t)
	importList(t, s, "", lists["devices.csv"])
	importList(t, s, "?rename=true", lists["interfaces.csv"])
	if m := namedMachine(node, "web-00000"); len(m.IDs.MACs) > 0 || m.BMC != "10.9.0.1" {
		t.Errorf("got the MACs %v and the BMC %q, want no MACs and the first device's BMC", m.IDs.MACs, m.BMC)
	}
}

func TestNetBoxDeviceWithAMovedNICBootsFromDisk(t *testing.T) {
	t.Parallel()
	devices := netboxmock.Servers(2)
	devices[0].Status = "offline"
	node, s := newEmptyServer(t)
	importList(t, s, "", listOfNetBox(t, &netboxmock.Server{Devices: devices[:1]}))
	devices[1].Interfaces[1].MAC = devices[0].Interfaces[3].MAC
	devices[0].Interfaces[3].MAC = "52:54:00:00:99:01"
	out := importList(t, s, "?rename=true", listOfNetBox(t, &netboxmock.Server{Devices: devices}))
	if m := namedMachine(node, "web-00001"); m.BootsBy != "disk" || !m.Protected {
		t.Errorf("got boots_by %q and protection %v, want disk and true: %+v", m.BootsBy, m.Protected, out.Rows)
	}
}

func TestOneBadNetBoxValueStopsNothingElse(t *testing.T) {
	t.Parallel()
	mock := &netboxmock.Server{Devices: netboxmock.Servers(3)}
	mock.Devices[0].Interfaces[3].MAC = "00:00:00:00:00:00"
	mock.Devices[0].Tags = []string{`x="\q"`}
	mock.Devices[1].Name = "not a hostname"
	mock.Devices[2].OutOfBandIP = mock.Devices[2].PrimaryIP6
	node, s := newEmptyServer(t)
	if out := importList(t, s, "", listOfNetBox(t, mock)); out.Added != 2 || out.Refused != 1 {
		t.Errorf("got %+v, want only the invalid name to be refused", out.Rows)
	}
	if got := namedMachine(node, "web-00002").Address6; got != "" {
		t.Errorf("the OS got the BMC's address %s", got)
	}
}

// laggingCluster applies a command that it has missed only when it next proposes one.
type laggingCluster struct {
	api.Cluster
	catchUp func()
}

func (c *laggingCluster) Propose(ctx context.Context, body fleet.Body) (any, error) {
	c.catchUp()
	return c.Cluster.Propose(ctx, body)
}

func TestUnchangedImportIsJudgedOnCurrentState(t *testing.T) {
	t.Parallel()
	node, other := newEmptyServer(t)
	list := listOfNetBox(t, &netboxmock.Server{Devices: netboxmock.Servers(1)})
	importList(t, other, "", list)
	cfg := node.Config()
	cfg.Cluster = &laggingCluster{cfg.Cluster, sync.OnceFunc(func() { importList(t, other, "", "serial,rack\nNB00000,R9") })}
	s, err := api.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if out := importList(t, s, "?skip_unchanged=true", list); out.Changed != 1 {
		t.Errorf("got %+v, want the rack to change back", out.Rows)
	}
}

func TestNetBoxKeepsTheProtocolOfABMC(t *testing.T) {
	t.Parallel()
	node, s := newEmptyServer(t)
	importList(t, s, "", "name,serial,bmc\ndb-1,S1,redfish://10.9.0.5")
	importList(t, s, "", listOfNetBox(t, &netboxmock.Server{Devices: []netboxmock.Device{awkwardDevice}}))
	if m := namedMachine(node, "db-1"); m.BMC != "redfish://10.9.0.5" || m.Address == "" {
		t.Errorf("got the BMC %q and the address %q", m.BMC, m.Address)
	}
}

func TestReplacingAnAddressNeedsConfirmation(t *testing.T) {
	t.Parallel()
	const header = "mac,ip,ipv6,other_addresses\n02:00:00:00:00:01 02:00:00:00:00:02,"
	for row, replaced := range map[string]string{
		"10.0.0.6,,": "10.0.0.5", ",2001:db8::6,": "2001:db8::5", ",,02:00:00:00:00:02=10.1.0.6": "10.1.0.5",
		"10.0.0.5/16,2001:DB8::5/64,": "",
	} {
		node, s := newEmptyServer(t)
		importList(t, s, "", header+",,")
		importList(t, s, "", header+"10.0.0.5/24,2001:db8::5,02:00:00:00:00:02=10.1.0.5") // it replaces nothing
		if got := importList(t, s, "?dry_run=true", header+row).Rows[0].Replaces; strings.Join(got, " ") != replaced {
			t.Errorf("%s replaces %q, want %q", row, got, replaced)
		}
		if replaced == "" {
			importList(t, s, "", header+row)
			continue
		}
		before := logIndex(node)
		answer(t, s, "POST", "/api/v1/machines/import", header+row, http.StatusConflict)
		if logIndex(node) != before {
			t.Errorf("%s: a refused import wrote to the log", row)
		}
		if out := importList(t, s, "?rename=true", header+row); out.Changed != 1 {
			t.Errorf("%s: got %+v, want a change", row, out.Rows)
		}
	}
}

// Scripts have always been able to give an installed machine its first static address.
func TestOnlyNetBoxNeedsConfirmationToReplaceADHCPAddress(t *testing.T) {
	t.Parallel()
	const mac = "52:54:00:00:00:02"
	node, s := newEmptyServer(t)
	for _, command := range []fleet.Body{
		fleet.PutNode{Node: fleet.Node{ID: "n9", Name: "n9"}},
		fleet.ClaimPool{NodeID: "n9", Network: "10.20.0.0/24", First: "10.20.0.100", Last: "10.20.0.199"},
		fleet.ReportMachine{NewID: "m-1", BootID: "b-1", SessionHash: "s-1", MAC: mac, IP: "10.20.0.100",
			Inventory: wire.Inventory{NICs: []wire.NIC{{Name: "eno2", MAC: mac, Boot: true}}}},
	} {
		if _, err := node.Cluster.Propose(t.Context(), command); err != nil {
			t.Fatal(err)
		}
	}
	importList(t, s, "?adopt=true", "name,mac\ndb-1,"+mac)
	netBox := listOfNetBox(t, &netboxmock.Server{Devices: []netboxmock.Device{{ID: 1, Name: "db-1", Status: "active", Role: "Server",
		PrimaryIP4: "10.20.0.5/24", Interfaces: []netboxmock.Interface{{Name: "eno2", MAC: mac, Addresses: []string{"10.20.0.5/24"}}}}}})
	if out := importList(t, s, "", netBox); out.Refused != 1 || len(out.Rows[0].Cautions) != 1 {
		t.Errorf("got %+v, want the device to be left out", out.Rows)
	}
	if out := importList(t, s, "", "mac,ip\n"+mac+",10.20.0.5/24"); out.Changed != 1 {
		t.Errorf("got %+v, want a change", out.Rows)
	}
}

func TestTenThousandNetBoxDevices(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	t.Parallel()
	var lists []string
	for version, token := range map[string]string{"4.0": netboxmock.TokenV1, "4.6": netboxmock.TokenV2} {
		mock := &netboxmock.Server{Version: version, Devices: netboxmock.Servers(10_000)}
		requests, status := 0, http.StatusInternalServerError
		mock.Before = func(w http.ResponseWriter, _ *http.Request) bool {
			requests++
			if requests == 110 { // about halfway
				w.Header().Set("Retry-After", "0")
				w.WriteHeader(status)
			}
			return requests == 110
		}
		if _, err := fetchNetBox(t, mock, token); err == nil {
			t.Errorf("%s: got a list despite a failed page", version)
		}
		requests, status = 0, http.StatusTooManyRequests
		list, err := fetchNetBox(t, mock, token)
		if err != nil {
			t.Fatal(err)
		}
		lists = append(lists, list)
	}
	if lists[0] != lists[1] {
		t.Error("the two versions gave different lists")
	}
	_, s := newEmptyServer(t)
	if out := importList(t, s, "", lists[0]); out.Added != 10_000 {
		t.Errorf("got %d added, and first %+v", out.Added, out.Rows[0])
	}
}

// BenchmarkNetBox measures the node's part of a first and a second run. BenchmarkFetch in hostlist/netbox has the CLI's.
func BenchmarkNetBox(b *testing.B) {
	for _, devices := range []int{1000, 10_000} {
		list := listOfNetBox(b, &netboxmock.Server{Devices: netboxmock.Servers(devices)})
		var s *api.Server
		send := func(b *testing.B) {
			if w := call(s, "POST", "/api/v1/machines/import?skip_unchanged=true", list, "Content-Type", "text/csv"); w.Code != http.StatusOK {
				b.Fatal(w.Body)
			}
		}
		b.Run(fmt.Sprint("first/", devices), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				b.StopTimer()
				_, s = newEmptyServer(b)
				b.StartTimer()
				send(b)
			}
		})
		b.Run(fmt.Sprint("second/", devices), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				send(b)
			}
		})
	}
}
