package sim

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/netboot/pxeclient"
	"github.com/lpmos/lpmos/ui/cloudinit"
)

func TestInvalidOSBehaviorIsRefused(t *testing.T) {
	for _, text := range []string{"fails", "fail=no", "slow", "slow=45", "new-lease=-1s", "hang"} {
		if got, err := ParseOSBehavior(text); err == nil {
			t.Errorf("%q: got %+v, want an error", text, got)
		}
	}
}

func TestBehaviorsOfCombinedFilesAddUp(t *testing.T) {
	userData, err := cloudinit.Combine([]cloudinit.File{
		{Name: "a", Text: "#cloud-config\n# lpmos-sim: warn\n"},
		{Name: "b", Text: "#!/bin/sh\n# Zürich\n# lpmos-sim: fail\n"},
	})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := (OSBehavior{}).forUserData(userData); err != nil || !got.Warn || !got.Fail {
		t.Errorf("got %+v and %v, want both behaviors", got, err)
	}
}

func FuzzOSBehavior(f *testing.F) {
	f.Add("#cloud-config\n# lpmos-sim: slow=45s, fail,new-lease=1m\r\n")
	f.Fuzz(func(t *testing.T, userData string) {
		b, _ := OSBehavior{}.forUserData(userData)
		if b.Slow < 0 || b.NewLease < 0 || b.Hang < 0 {
			t.Errorf("got a negative duration: %+v", b)
		}
	})
}

// reportLog is an HTTP transport that accepts and records first-boot reports.
type reportLog []string

func (l *reportLog) RoundTrip(r *http.Request) (*http.Response, error) {
	line := r.URL.Path + " " + r.FormValue("pub_key_ed25519") + " " + r.FormValue(wire.ResultField)
	*l = append(*l, strings.TrimSpace(line))
	return &http.Response{StatusCode: http.StatusNoContent, Body: io.NopCloser(strings.NewReader(""))}, nil
}

func TestTheSimulatedOSReportsItsUserData(t *testing.T) {
	for _, c := range []struct {
		system         wire.Configurer
		userData, want string
	}{
		{"", "", "/up/started KEY, /up KEY warnings"},
		{"", "#cloud-config\n# lpmos-sim: slow=30s\n", "/up/started KEY, /up KEY ok"},
		{"", "# lpmos-sim: slow=2m", "/up/started KEY"},
		{"", "# lpmos-sim: slow=1s, fail", "/up/started KEY, /up KEY failed"},
		{"", "# lpmos-sim: typo", "/up/started KEY, /up KEY failed"},
		{"", "# lpmos-sim: silent", ""},
		{wire.ConfigCoreOS, "", "/up KEY"},
		{wire.ConfigTalos, "", "/up"},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cutPower := context.WithTimeout(t.Context(), time.Minute)
			defer cutPower()
			var reports reportLog
			fleet := &run{Options: Options{OS: OSBehavior{Warn: true}, Say: t.Logf}}
			m := &machine{r: fleet, hostKey: "KEY", card: &card{http: http.Client{Transport: &reports}}}
			plan := wire.Plan{FirstBoot: wire.FirstBoot{System: c.system, UserData: c.userData}}
			_ = m.firstBoot(ctx, plan, m.behavior(plan), []string{"http://127.0.0.1/up"})
			if got := strings.Join(reports, ", "); got != c.want {
				t.Errorf("%q with %q: got %q, want %q", c.system, c.userData, got, c.want)
			}
		})
	}
}

func TestTheSimulatedOSUsesItsDisks(t *testing.T) {
	const mib = 1 << 20
	for rootMiB, wantMiB := range map[int64]uint64{8: 8, 23: 21} {
		disks := []Disk{{Bytes: 32 * mib}, {Bytes: 32 * mib}, {Bytes: 32 * mib, Used: true}}
		h := newHardware(0, macA, pxeclient.BIOS, disks)
		h.files = diskFiles(t.TempDir(), 0, disks)
		f, err := h.files[0].open()
		if err != nil {
			t.Fatal(err)
		}
		err = disk.WriteGPT(f, 32*mib, 512, disk.MakeGUID("disk"), nil, []disk.Partition{
			{Kind: disk.TypeLinux, Label: "root", Start: mib, Size: rootMiB * mib},
			{Kind: disk.TypeLinux, Label: disk.SeedName, Start: 24 * mib, Size: disk.SeedBytes},
		})
		var plan wire.Plan
		plan.Erase.DiskID = h.inv.Disks[0].ID()
		b := OSBehavior{AddPartitions: true, FormatDisks: true}
		// A power cut can repeat the first boot.
		if err := errors.Join(err, f.Close(), h.useDisks(plan, b), h.useDisks(plan, b)); err != nil {
			t.Fatal(err)
		}
		seen := h.look()
		if got := seen[0].Contents.Partitions; len(got) != 4 || got[0].SizeBytes != wantMiB*mib {
			t.Errorf("got %+v, want four partitions and a root of %d MiB", got, wantMiB)
		}
		got := slices.Concat(seen[1].Contents.Signatures, seen[2].Contents.Signatures)
		if want := []string{"ceph", "xfs"}; !slices.Equal(got, want) {
			t.Errorf("the other disks hold %q, want %q", got, want)
		}
	}
}

const arpRequest = "\xff\xff\xff\xff\xff\xffSENDER" + arpHeader + "\x01SENDER\x0a\x4d\x00\x01\x00\x00\x00\x00\x00\x00\x0a\x4d\x00\x07"

func FuzzARPReply(f *testing.F) {
	addr := netip.MustParseAddr("10.77.0.7")
	f.Add([]byte(arpRequest))
	f.Add([]byte(arpRequest[:41]))
	f.Add([]byte(arpRequest[:41] + "\x08"))
	f.Fuzz(func(t *testing.T, frame []byte) {
		reply := arpReply(frame, macA, addr)
		if reply == nil && string(frame) != arpRequest {
			return
		}
		want := slices.Concat[[]byte](macA, addr.AsSlice(), frame[22:32])
		if !bytes.HasSuffix(reply, want) {
			t.Errorf("got % x, want it to end with % x", reply, want)
		}
	})
}
