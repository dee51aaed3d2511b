package bmc

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
)

// mediaRig has a web server on which each medium holds its own name. The machine records what it has read.
func mediaRig(t *testing.T, faults string) (r *rig, url func(name string) string) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		http.ServeContent(w, req, "", time.Time{}, strings.NewReader(strings.TrimPrefix(req.URL.Path, "/"+MediumPrefix)))
	}))
	t.Cleanup(server.Close)
	r = newRig(t, Redfish, faults, func(c *bmcsim.Config) {
		machine := c.Host.(*host)
		c.BootMedium = func(disc *io.SectionReader) error {
			name, err := io.ReadAll(disc)
			return errors.Join(err, machine.record(true, string(name)))
		}
	})
	return r, func(name string) string { return server.URL + "/" + MediumPrefix + name + ".iso" }
}

func TestAMediumBootsOnceDespiteQuirks(t *testing.T) {
	t.Parallel()
	for _, quirk := range []string{"", "media-at-manager", "media-kvm-slot", "media-image-only", "media-asks-more", "media-by-patch", "media-plain-url",
		"media-eject-body", "media-fails", "media-usb-cd insists-on-mode", "media-usb-cd", "media-dell", "media-slot-1",
		"empty-slot media-at-manager", "paged flaky", "boot-at-sd needs-etag needs-mode"} {
		t.Run(quirk, func(t *testing.T) {
			t.Parallel()
			r, url := mediaRig(t, quirk)
			d, ctx := r.open(t), t.Context()
			drive := d.(VirtualMedia)
			must(t, errors.Join(drive.Insert(ctx, url("old")), drive.Insert(ctx, url("new")), drive.Insert(ctx, url("new")), drive.BootMediumOnce(ctx),
				d.Power(ctx, On), d.Power(ctx, Off), d.Power(ctx, On), drive.Eject(ctx), drive.Eject(ctx)))
			r.expect(t, "new.iso off disk")
			if r.State().Inserted {
				t.Error("a medium is left")
			}
		})
	}
}

func TestBootTargetOfVirtualMedia(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ manufacturer, model, bmcVendor, offered, want string }{
		{"Supermicro", "SYS-120U", "", "Cd UsbCd", "UsbCd"},
		{"Supermicro", "SYS-120U", "", "Cd", "Cd"},
		{"Supermicro", "ARS-111GL-NHR", "", "Cd UsbCd", "Cd"},
		{"Reseller", "R1", "Supermicro", "Cd UsbCd", "UsbCd"},
		{"Example", "E1", "AMI", "Cd UsbCd", "Cd"},
		{"Example", "E1", "AMI", "UsbCd", "UsbCd"},
	} {
		system := resource{Manufacturer: c.manufacturer, Model: c.model}
		system.Boot.Targets = strings.Fields(c.offered)
		if got := virtualCDTarget(system, c.bmcVendor); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestFailuresOfMediaAreNamed(t *testing.T) {
	t.Parallel()
	for faults, words := range map[string]string{
		"media-no-licence":                 "no virtual media license",
		"media-unreachable":                "cannot read the boot ISO from the node",
		"media-unreachable media-kvm-slot": "cannot read the boot ISO from the node",
		"media-https-only":                 "plain HTTP",
		"media-https-only media-kvm-slot":  "plain HTTP",
		"media-nfs-only media-asks-more":   "plain HTTP",
		"media-stays-empty":                "drive is still empty",
		"media-taken":                      "other virtual media is already mounted (firmware.iso)",
	} {
		r, url := mediaRig(t, faults)
		e := expectError(t, r.open(t).(VirtualMedia).Insert(t.Context(), url("SECRET")), KindMedium, words)
		if strings.Contains(e.Text+e.Hint, "SECRET") {
			t.Errorf("%+v gives the code away", e)
		}
	}
	_ = expectError(t, newRig(t, Redfish, "").open(t).(VirtualMedia).Insert(t.Context(), ""), KindMedium, "no virtual CD drive")
}
