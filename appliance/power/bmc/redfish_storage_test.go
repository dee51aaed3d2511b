package bmc

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"unicode"

	"github.com/google/go-cmp/cmp"

	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

// storageTree serves resources by path, without a network. A number is an HTTP status. In a resource, <path> is a link.
type storageTree map[string]string

func (tree storageTree) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL.Host != "127.0.0.1:443" || req.Method != http.MethodGet {
		panic(fmt.Sprintf("unexpected request %s %s", req.Method, req.URL))
	}
	body, status := tree[strings.TrimSuffix(req.URL.Path, "/")], http.StatusOK
	if body == "" {
		status = http.StatusNotFound
	} else if body == "403" || body == "500" {
		_ = json.Unmarshal([]byte(body), &status)
	}
	body = strings.NewReplacer("<", `{"@odata.id":"`, ">", `"}`).Replace(body)
	return &http.Response{StatusCode: status, Header: http.Header{}, Body: io.NopCloser(bytes.NewReader([]byte(body)))}, nil
}

func (tree storageTree) driver() *redfishDriver {
	addr := netip.MustParseAddrPort("127.0.0.1:443")
	return &redfishDriver{redfishSession: redfishSession{target: Target{Addr: addr.Addr(), Password: testPassword},
		transport: &transport{addr: addr}, client: &http.Client{Transport: tree}, credentials: http.Header{}, system: "/sys"}}
}

func (tree storageTree) with(pathsAndBodies ...string) storageTree {
	for i := 0; i < len(pathsAndBodies); i += 2 {
		tree[pathsAndBodies[i]] = pathsAndBodies[i+1]
	}
	return tree
}

func mirrorTree() storageTree {
	return storageTree{
		"/sys":     `{"PowerState":"On","Storage":</st>}`,
		"/st":      `{"Members":[</st/A>,</st/A/>,</st/sata>,<>]}`,
		"/st/sata": `{"Name":"AHCI","Status":{"Health":null},"Drives":[]}`,
		"/st/A": `{"Status":{"HealthRollup":"OK"},"Controllers":</st/A/c>,"Volumes":</st/A/v>,
			"Drives":[</ch/10>,</ch/2>,</ch/2>,<https://elsewhere.invalid/ch/3>,</ch/4>]}`,
		"/st/A/c": `{"Members":[</st/A/c/0>]}`,
		"/st/A/c/0": `{"Model":"MR416i","FirmwareVersion":"52.1","SupportedRAIDTypes":["None","RAID10","RAID1","RAID5"],
			"Location":{"PartLocation":{"LocationType":"Slot","LocationOrdinalValue":18}}}`,
		"/st/A/v": `{"Members":[</st/A/v/239>]}`,
		"/st/A/v/239": `{"Name":"boot","RAIDType":"RAID1","CapacityBytes":900,"Status":{"Health":"OK"},
			"Identifiers":[{"DurableName":"600508B1-8046-7E48-CBED-DF10F72CDFE6"}],"Links":{"Drives":[</ch/10/>,</ch/2>]}}`,
		"/ch/2": `{"SerialNumber":"  S2 ","Model":"M\u001b[2J","CapacityBytes":1000,"MediaType":"SSD","Protocol":"NVMe",
			"PredictedMediaLifeLeftPercent":0,"Status":{"Health":"OK"},"PhysicalLocation":{"PartLocation":{"ServiceLabel":"Slot=18:Port=1:Box=1:Bay=6"}}}`,
		"/ch/10": `{"SerialNumber":"S10","Status":{"Health":"OK"}}`,
		"/ch/3":  `{"SerialNumber":"S3","Status":{"Health":"OK","State":"StandbyOffline"},"HotspareType":"None"}`,
		"/ch/4":  `{"Status":{"Health":"OK","State":"Absent"}}`,
	}
}

func readTree(t *testing.T, tree storageTree) hwraid.Controller {
	t.Helper()
	storage, err := tree.driver().Storage(t.Context())
	if err != nil || len(storage.Controllers) != 1 {
		t.Fatalf("got %+v and error %v, want one controller", storage, err)
	}
	return storage.Controllers[0]
}

func TestStorageOfAMirror(t *testing.T) {
	t.Parallel()
	want := hwraid.Controller{ID: "A", Model: "MR416i", Location: "slot 18", Firmware: "52.1", Health: hwraid.OK, Levels: []string{"1", "5", "10"},
		Volumes: []hwraid.Volume{{ID: "239", Name: "boot", Level: "1", SizeBytes: 900, Health: hwraid.OK, Drives: []string{"2", "10"},
			WWN: "600508b180467e48cbeddf10f72cdfe6"}},
		Drives: []hwraid.Drive{
			{ID: "2", Bay: "box 1 bay 6", Serial: "S2", Model: "M [2J", SizeBytes: 1000, Media: "ssd", Protocol: "nvme", Health: hwraid.OK, Use: hwraid.Member},
			{ID: "3", Serial: "S3", Health: hwraid.OK, Use: hwraid.Unused},
			{ID: "10", Serial: "S10", Health: hwraid.OK, Use: hwraid.Member},
		}}
	if diff := cmp.Diff(want, readTree(t, mirrorTree())); diff != "" {
		t.Error(diff)
	}
	d := mirrorTree().driver()
	_, err := d.Storage(t.Context())
	must(t, err)
	if links := d.controllers["A"]; links.collection != "/st/A/v" || links.volumes["239"] != "/st/A/v/239" || links.drives["2"] != "/ch/2" {
		t.Errorf("the driver kept the links %+v", links)
	}
}

func TestStorageDrives(t *testing.T) {
	t.Parallel()
	dell := func(status string) string {
		return `{"Oem":{"Dell":{"DellPhysicalDisk":{"RaidStatus":"` + status + `"}}}}`
	}
	for body, want := range map[string]hwraid.Drive{
		`{"SerialNumber":null,"CapacityBytes":null,"Status":{"Health":"Critical","State":"UnavailableOffline"},
			"PhysicalLocation":{"PartLocation":{"ServiceLabel":"Slot=25:Box=Unknown:Bay=Unknown","LocationOrdinalValue":1}}}`: {Health: hwraid.Failed, Use: hwraid.Unused},
		`{"FailurePredicted":true,"Status":{"Health":"OK"}}`:                    {Health: hwraid.Failing, Use: hwraid.Unused},
		`{"Status":{"Health":"Warning"},"HotspareType":"Global"}`:               {Health: hwraid.Warning, Use: hwraid.Spare},
		`{"EncryptionStatus":"Locked","CapacityBytes":"large"}`:                 {Use: hwraid.Locked},
		`{"Links":{"Volumes":[</st/A/v/gone>]}}`:                                {Use: hwraid.Member},
		`{"PhysicalLocation":{"PartLocation":{"LocationOrdinalValue":0}}}`:      {Bay: "bay 0", Use: hwraid.Unused},
		`{"PhysicalLocation":{"PartLocation":{"ServiceLabel":"M.2 - Drive0"}}}`: {Bay: "M.2 - Drive0", Use: hwraid.Unused},
		dell("Foreign"): {Use: hwraid.Foreign},
		dell("NonRAID"): {Use: hwraid.NonRAID},
		dell("Ready"):   {Use: hwraid.Unused},
	} {
		want.ID = "3"
		if got := readTree(t, mirrorTree().with("/ch/3", body)).Drives[1]; got != want {
			t.Errorf("%s: got %+v, want %+v", body, got, want)
		}
	}
}

func TestStorageVolumes(t *testing.T) {
	t.Parallel()
	for properties, want := range map[string]string{
		`"VolumeType":"Mirrored","Status":{"Health":"OK","HealthRollup":"Warning"}`:          "1 degraded member",
		`"RAIDType":"RAID6","VolumeType":"StripedWithParity","Status":{"Health":"Critical"}`: "6 failed member",
		`"Oem":{"Lenovo":{"RaidLevel":"RAID 10"}},"Status":{"Health":"OK"}`:                  "10 ok member",
		`"VolumeType":"RawDevice","Status":{"Health":"Warning"}`:                             "non_raid",
		`"RAIDType":"None"`: "non_raid",
	} {
		c := readTree(t, mirrorTree().with("/st/A/v/239", `{"Links":{"Drives":[</ch/2>]},`+properties+`}`))
		got := string(c.Drives[0].Use)
		for _, v := range c.Volumes {
			got = fmt.Sprintf("%s %s %s", v.Level, v.Health, got)
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", properties, got, want)
		}
	}
}

func TestStorageUsesTheFirstInlineController(t *testing.T) {
	t.Parallel()
	for list, want := range map[string]string{`[{"Model":"930-8i"},{"Model":"other"},{}]`: "930-8i", `[]`: "MR416i", `7`: "MR416i"} {
		tree := mirrorTree().with("/st/A", `{"Controllers":</st/A/c>,"Drives":[</ch/2>],"StorageControllers":`+list+`}`)
		if got := readTree(t, tree).Model; got != want {
			t.Errorf("%s: got model %q, want %q", list, got, want)
		}
	}
}

func smartTree() storageTree {
	return mirrorTree().with(
		"/sys", `{"PowerState":"On","Storage":</st>,"Oem":{"Hpe":{"Links":{"SmartStorage":</ss/>}}}}`,
		"/ss", `{"Links":{"ArrayControllers":</ss/a/>}}`,
		"/ss/a", `{"Members":[</ss/a/0/>]}`,
		"/ss/a/0", `{"Model":"P408i","Location":"Slot 18","FirmwareVersion":{"Current":{"VersionString":"5.00"}},
			"Links":{"LogicalDrives":</ss/l/>,"PhysicalDrives":</ss/p/>}}`,
		"/ss/l", `{"Members":[</ss/l/1/>]}`,
		"/ss/l/1", `{"Raid":"1","CapacityMiB":2,"Status":{"Health":"Warning"},"LogicalDriveStatusReasons":["Ok"],"Links":{"DataDrives":</ss/p/>}}`,
		"/ss/p", `{"Members":[</ss/p/0/>]}`,
		"/ss/p/0", `{"Location":"1I:3:4","InterfaceType":"SATA","CapacityMiB":3,"DiskDriveStatusReasons":["PredictiveFailure"]}`)
}

func TestStorageOfOlderILOs(t *testing.T) {
	t.Parallel()
	if c := readTree(t, smartTree()); c.ID != "A" {
		t.Errorf("got controller %s, want that of the standard model", c.ID)
	}
	want := hwraid.Controller{ID: "0", Model: "P408i", Location: "slot 18", Firmware: "5.00",
		Volumes: []hwraid.Volume{{ID: "1", Level: "1", SizeBytes: 2 << 20, Health: hwraid.Warning, Drives: []string{"0"}}},
		Drives:  []hwraid.Drive{{ID: "0", Bay: "box 3 bay 4", SizeBytes: 3 << 20, Protocol: "sata", Health: hwraid.Failing, Use: hwraid.Member}}}
	if diff := cmp.Diff(want, readTree(t, smartTree().with("/st", `{}`))); diff != "" {
		t.Error(diff)
	}
}

func TestAnILO4IsRead(t *testing.T) {
	t.Parallel()
	tree := smartTree().with("/sys", `{"PowerState":"On","Oem":{"Hp":{"Links":{"SmartStorage":</ss/>}}}}`)
	if c := readTree(t, tree); c.Model != "P408i" || len(c.Drives) != 1 {
		t.Errorf("got %+v, want the Smart Array and its drive", c)
	}
}

func TestAnIncompleteReadingShowsFaultsAndAllowsNoChange(t *testing.T) {
	t.Parallel()
	for _, broken := range []string{"/ch/3", "/ch/10", "/st/sata", "/st/A/c"} {
		for _, answer := range []string{"", "403", "500", "starting"} {
			d := mirrorTree().with(broken, answer, "/ch/2", `{"Status":{"Health":"Critical"}}`).driver()
			got, err := d.Storage(t.Context())
			if KindOf(err) == "" || d.controllers != nil || got.ControllerByID("A").DriveByID("2").Health != hwraid.Failed {
				t.Errorf("%s answers %q: got %+v and error %v, want the failed drive and an error", broken, answer, got, err)
			}
		}
	}
}

func TestNoTwoDrivesHaveTheSamePlace(t *testing.T) {
	t.Parallel()
	const front, rear, boss = "/d/Disk.Bay.0:Enclosure.Internal.0-1:A", "/d/Disk.Bay.0:Enclosure.Internal.0-2:A", "/d/Disk.Direct.0-0:B"
	const first = `{"PhysicalLocation":{"PartLocation":{"LocationOrdinalValue":0}}}`
	for drives, want := range map[string]string{
		"<" + front + ">":                 "bay 0 of A, bay 0 of B",
		"<" + front + ">,<" + rear + ">":  "enclosure 0-1 bay 0, enclosure 0-2 bay 0, bay 0",
		"</x/Disk.Bay.7>,</y/Disk.Bay.7>": "bay 7 (Disk.Bay.7), bay 7 (Disk.Bay.7-2), bay 0",
	} {
		tree := mirrorTree().with("/st", `{"Members":[</st/A>,</st/B>]}`, "/st/A", `{"Drives":[`+drives+`]}`, "/st/B", `{"Drives":[<`+boss+`>]}`,
			front, "{}", rear, "{}", boss, first, "/x/Disk.Bay.7", "{}", "/y/Disk.Bay.7", "{}")
		storage, err := tree.driver().Storage(t.Context())
		must(t, err)
		var places []string
		for _, c := range storage.Controllers {
			for _, d := range c.Drives {
				places = append(places, d.Bay)
			}
		}
		if got := strings.Join(places, ", "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestSomeFailuresLeaveNoReading(t *testing.T) {
	t.Parallel()
	var many []string
	for i := range maxStorageReads {
		many = append(many, fmt.Sprintf("</ch/x%d>", i))
	}
	half := `{"Name":"` + strings.Repeat("x", maxStorageBytes/2) + `"}`
	for name, tree := range map[string]storageTree{
		"huge":       mirrorTree().with("/ch/2", half, "/ch/3", half),
		"unlicensed": mirrorTree().with("/st", "403"),
		"off":        mirrorTree().with("/sys", `{"PowerState":"Off","Storage":</st>}`),
		"in POST":    mirrorTree().with("/sys", `{"PowerState":"On","Storage":</st>,"Oem":{"Hpe":{"PostState":"InPost"}}}`),
		"endless":    mirrorTree().with("/st/A", `{"Drives":[`+strings.Join(many, ",")+`]}`),
	} {
		d := tree.driver()
		if got, err := d.Storage(t.Context()); KindOf(err) == "" || got.Controllers != nil || d.controllers != nil {
			t.Errorf("%s: got %+v and error %v, want only an error", name, got, err)
		}
	}
}

func FuzzStorage(f *testing.F) {
	for path, body := range smartTree() {
		f.Add(path, body)
	}
	f.Add("/st/A", `{"Drives":[</ch/2>,</other/2>,</st/A>],"Volumes":</st>,"StorageControllers":[{"Location":[]}]}`)
	f.Fuzz(func(t *testing.T, path, body string) {
		storage, _ := smartTree().with(path, body).driver().Storage(t.Context())
		if text := fmt.Sprint(storage); strings.ContainsFunc(text, unicode.IsControl) || strings.Contains(text, testPassword) {
			t.Errorf("unclean text in %q", text)
		}
		for _, c := range storage.Controllers {
			ids := map[string]bool{}
			for _, d := range c.Drives {
				if d.ID == "" || ids[d.ID] {
					t.Errorf("drive ID %q is empty or repeated", d.ID)
				}
				ids[d.ID] = true
			}
			for _, v := range c.Volumes {
				for _, member := range v.Drives {
					if !ids[member] {
						t.Errorf("member %q is not among the drives", member)
					}
				}
			}
		}
	})
}
