//go:build system

package bmc

import (
	"fmt"
	"testing"

	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// Supermicro is left out, because sushy does not fall back to /Bios.
//
//tier:no-qemu
func TestSushyStagesBIOSSettingsInTheSimulator(t *testing.T) {
	testkit.Need(t, "/usr/lib/python3/dist-packages/sushy")
	for vendor, name := range map[string]string{bmcsim.Dell: "PxeDev1EnDis", bmcsim.HPE: "Sriov", bmcsim.Lenovo: "Processors_HyperThreading"} {
		r := newRig(t, Redfish, "", func(c *bmcsim.Config) { c.Vendor = vendor })
		line := fmt.Sprintf("/usr/bin/python3 testdata/sushy_client.py https://%s admin %s", r.target.addrPort(Redfish), testPassword)
		program(t, line, nil)(name + "=Disabled")
		b, err := r.open(t).(BIOSEditor).BIOS(t.Context())
		if err != nil || len(b.Pending) != 1 || b.Pending[name] != "Disabled" {
			t.Errorf("%s: pending are %v (%v), want only %s=Disabled", vendor, b.Pending, err, name)
		}
	}
}
