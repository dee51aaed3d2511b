package sim

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/netboot/pxeclient"
)

const (
	mockAnswers = "http://127.0.0.1:80/boot/answer/TOKEN/"
	mockUp      = "http://127.0.0.1:80/up/TOKEN"
	secondDisk  = "/dev/disk/by-id/wwn-0x5000c50200000000"
)

// mockNode is an HTTP transport that serves answer files and counts reports.
type mockNode struct {
	files   map[string]string
	reports int
}

func (n *mockNode) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	text, exists := n.files[strings.TrimPrefix(r.URL.String(), mockAnswers)]
	switch {
	case r.Method == http.MethodPost && r.URL.String() == mockUp:
		n.reports++
	case exists:
		w.Header().Set("Content-Length", fmt.Sprint(len(text)))
		_, _ = w.WriteString(text)
	default:
		w.WriteHeader(http.StatusNotFound)
	}
	return w.Result(), nil
}

func machineWithThreeDisks(t *testing.T, node *mockNode) *machine {
	disks := []Disk{{Bytes: 32 << 20}, {Bytes: 32 << 20, Used: true}, {Kind: "nvme", Bytes: 32 << 20}}
	fleet := &run{Options: Options{Say: t.Logf}, up: map[string]bool{}, doing: map[string]int{}, changed: make(chan struct{})}
	m := &machine{r: fleet, card: &card{http: http.Client{Transport: node}, bytes: new(atomic.Int64)}}
	m.hw = newHardware(0, macA, pxeclient.BIOS, disks)
	m.hw.files = diskFiles(t.TempDir(), 0, disks)
	return m
}

func TestTheSimulatedInstaller(t *testing.T) {
	const kickstart = "inst.ks=" + mockAnswers + "ks.cfg"
	usual := secondDisk + "\ncurl " + mockUp
	for name, c := range map[string]struct {
		args    string
		files   map[string]string
		written []int
		hasOS   bool
		reports int
	}{
		"kickstart": {kickstart, map[string]string{"ks.cfg": usual}, []int{1}, true, 1},
		"Ubuntu":    {"ds=nocloud-net;s=" + mockAnswers, map[string]string{"user-data": usual}, []int{1}, true, 1},
		"Proxmox": {mockAnswers + "proxmox.iso", map[string]string{"proxmox-first-boot": mockUp,
			"answer.toml": "[network]\nfilter.ID_NET_NAME_MAC = \"*01\"\n[disk-setup]\nfilter.ID_WWN = \"eui.0025380300000000\"\nsource = \"from-iso\""}, []int{2}, true, 1},
		"Proxmox without a script": {mockAnswers + "proxmox.iso", map[string]string{"proxmox-first-boot": mockUp,
			"answer.toml": "[disk-setup]\n" + `filter.ID_PATH = "pci-0000:00:1f.2-ata-2.0"`}, []int{1}, true, 0},
		"a filter that udev does not match": {mockAnswers + "proxmox.iso",
			map[string]string{"answer.toml": "[disk-setup]\n" + `filter.ID_PATH = "pci-0000:00:1f.2-ata-2"`}, nil, false, 0},
		"a link that udev does not make": {"/dev/disk/by-id/virtio-SIMD00000 clearpart", nil, nil, false, 0},
		"included file":                  {kickstart, map[string]string{"ks.cfg": mockAnswers + "b", "b": usual + " " + kickstart}, []int{1}, true, 1},
		"two disks":                      {kickstart, map[string]string{"ks.cfg": usual + " /dev/sda"}, []int{0, 1}, true, 1},
		"unbound":                        {kickstart, map[string]string{"ks.cfg": "clearpart --all\n" + mockUp}, []int{0}, true, 1},
		"without report":                 {secondDisk, nil, []int{1}, true, 0},
		"silent":                         {kickstart, map[string]string{"ks.cfg": usual + "\n# lpmos-sim: silent"}, []int{1}, true, 0},
		"failing":                        {kickstart, map[string]string{"ks.cfg": usual + "\n# lpmos-sim: fail"}, []int{1}, false, 0},
		"missing file":                   {kickstart + " " + secondDisk, nil, nil, false, 0},
		"live OS":                        {kickstart, map[string]string{"ks.cfg": mockUp}, nil, false, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				node := &mockNode{files: c.files}
				m := machineWithThreeDisks(t, node)
				err := m.runProfile(t.Context(), "kernel vmlinuz "+c.args+" || goto local")
				if (err == nil) != c.hasOS || m.hasSystem() != c.hasOS {
					t.Fatalf("got error %v and an OS: %v, want an OS: %v", err, m.hasSystem(), c.hasOS)
				}
				var written []int
				for i, d := range m.hw.look() {
					if len(d.Contents.Partitions) == 1 && d.Contents.Marker == nil {
						written = append(written, i)
					}
				}
				if !slices.Equal(written, c.written) || m.installerStarts != min(1, len(c.written)) {
					t.Errorf("got disks %v after %d starts, want %v", written, m.installerStarts, c.written)
				}
				for boots := 0; c.hasOS && boots < 2; boots++ {
					ctx, cutPower := context.WithTimeout(t.Context(), time.Minute)
					m.runInstallerOS(ctx, m.byInstaller, pxeclient.Lease{})
					cutPower()
				}
				if node.reports != c.reports {
					t.Errorf("got %d reports in two boots, want %d", node.reports, c.reports)
				}
			})
		})
	}
}
