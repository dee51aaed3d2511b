package certificate

import (
	"slices"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestOnlyUntouchedVirtualMediaIsLeftOut(t *testing.T) {
	t.Parallel()
	disks := []fleet.CertifiedDisk{
		{Media: fleet.MediaRemote, Transport: "usb", Why: fleet.WhyNotInPlan},
		{Media: fleet.MediaRemote, Transport: "usb", Why: fleet.WhyFailed},
		{Media: fleet.MediaRemote, Transport: "fc", Why: fleet.WhyNotInPlan},
		{Transport: "usb", Why: fleet.WhyNotInPlan},
	}
	e := &fleet.EraseCertificate{NotErased: slices.Clone(disks)}
	if got := NotErased(e); !slices.Equal(got, disks[1:]) {
		t.Errorf("got %+v, want %+v", got, disks[1:])
	}
	if !slices.Equal(e.NotErased, disks) {
		t.Errorf("the signed data changed to %+v", e.NotErased)
	}
}
