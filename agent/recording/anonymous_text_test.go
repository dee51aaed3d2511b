package recording_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/recording"
)

func TestNeitherKernelLogNamesTheOwner(t *testing.T) {
	t.Parallel()
	for line, secret := range map[string]string{
		"integrity: Loaded X.509 cert 'Quokka Savings: Platform key: 0a1b'": "Quokka",
		"Request for unknown module key 'Quokka Savings: DKMS' err -11":     "Quokka",
		"acme: written by <Jo.Doe+hw@Quokka.example>.":                      "Quokka",
		"acme: report to jo.doe@quokka.example.":                            "jo.doe",
		"https://boot.quokka.example/x redirects to cdn.quokka.example":     "quokka",
		"lpfc 0000:41:00.0: WWPN x10000090fa8b41c2 DID x010200":             "fa8b41c2",
		"port WWPN10000090FA8B41C2":                                         "fa8b41c2",
		"rport 10-00-00-90-fa-8b-41-c2":                                     "-8b-41-c2",
		"rport 1000:0090:fa8b:41c2":                                         "fa8b41c2",
		"rport 1000.0090.fa8b.41c2":                                         "fa8b.41c2",
		"WWNN: 20 00 00 90 fa 8b 41 c2 added":                               "fa 8b 41 c2",
		"LU WWN Device Id: 5 000c50 0fa8b41c2":                              "fa8b41c2",
		"SAS address 0x5000c500:0xfa8b41c2":                                 "fa8b41c2",
		"nfs: server 203.0.113.177 not responding":                          "203.0.113.177",
		"firmware 1.2.3.4 from 203.0.113.177.":                              "203.0.113.177",
		"firmware on 203.0.113.177":                                         "203.0.113.177",
		"firmware tftp://203.0.113.177/a.bin":                               "203.0.113.177",
		"driver: 203.0.113.177:3260":                                        "203.0.113.177",
		"ip-203.0.113.177-iscsi":                                            "203.0.113.177",
		"fw 203.0.113.177, peer 203.0.113.177":                              "203.0.113.177",
	} {
		r := recording.Recording{KernelLog: []string{line}, Failure: &recording.Failure{KernelLog: []string{line}}}
		file, err := r.Anonymous(recording.Private{})
		if err != nil || holds(file, secret) {
			t.Errorf("%q: got %s, %v; want no %q", line, file, err, secret)
		}
	}
}

func TestVersionsAndOrdinaryWordsStay(t *testing.T) {
	t.Parallel()
	lines := []string{
		"bnx2x 0000:01:00.0: firmware: failed to load bnx2x/bnx2x-e2-7.13.21.0.fw (-2)",
		"Direct firmware load for qed/qed_init_values_zipped-8.59.1.0.bin failed with error -2",
		"ice 0000:3b:00.0: ICE OS Default Package version 1.3.36.0, intel/ice/ddp/ice-1.3.30.0.pkg.xz",
		"Storm FW 8.37.7.0, Management FW 8.50.9.1 [eth0]",
		"be2net 0000:04:00.0: FW version is 10.6.228.36",
		"mpt3sas_cm0: FWVersion(16.17.11.10), fw_ver=2.3.4.5, v5.3.66.1, build 202401311200",
		"cxgb4: firmware on card (1.27.1.0) is too old",
		"Emulex LightPulse Fibre Channel SCSI driver 14.4.0.4",
		"See https://kernel.org/doc/html/latest/ for options",
		"Freeing unused kernel memory after boot",
		"/soc@0/pcie@10000000: CPU@2.40GHz, module is not certified",
		"sd 0:0:0:0: CDB: Read(10) 28 00 1a 2b 3c 4d 00 00 08 00",
	}
	r := recording.Recording{Format: recording.Format, KernelLog: lines}
	r.Failure = &recording.Failure{Error: "https://boot.quokka.example/"}
	file, err := r.Anonymous(recording.Private{})
	if got := parse(t, file, err).KernelLog; !slices.Equal(got, lines) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(lines, "\n"))
	}
}

func TestNoOtherPartNamesTheOwner(t *testing.T) {
	t.Parallel()
	public := []string{"Microsoft Corporation UEFI CA 2011", "Microsoft Option ROM UEFI CA 2023", "Debian Secure Boot CA",
		"Microsoft Windows Production PCA 2011", "Canonical Ltd. Master Certificate Authority", "Red Hat Secure Boot (CA key 1)"}
	r := recording.Take(t.Context(), plantedMachine(t))
	r.Inventory.BootKeys = append([]string{"Debian kernels of Quokka"}, public...)
	r.Inventory.Disks[0].Contents.OS = "Linux by ops@quokka.example"
	r.Answers.Files["sys/a/vpd_pg83"] = recording.Data("\x00\x83\x00\x28\x03\x08\x00\x24iqn.2020-01.example.quokka:ledgers\x00\x00")
	r.Answers.Files["sys/a/subsysnqn"] = recording.Data("nqn.2021-02.example.quokka:ledgers\n")
	r.KernelLog = []string{"usb 1-1: Product: ZYXQORP badge reader"} // the organization of the planted certificate
	file, err := r.Anonymous(recording.Private{})
	if got := parse(t, file, err).Inventory.BootKeys[1:]; !slices.Equal(got, public) {
		t.Errorf("got the public signers %q, want %q", got, public)
	}
	for _, secret := range []string{"quokka", "ledgers", "zyxqorp"} {
		if holds(file, secret) {
			t.Errorf("%s is in the file", secret)
		}
	}
}
