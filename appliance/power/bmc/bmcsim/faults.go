package bmcsim

import (
	"fmt"
	"slices"
	"strings"
)

// Fault is a way in which a BMC can be made to misbehave.
type Fault struct {
	Name, Effect string
}

// Faults lists what SetFaults accepts.
func Faults() []Fault {
	return []Fault{
		{"wrong-password", "rejects the configured password"},
		{"silent", "does not respond"},
		{"slow", "takes 30 s for each Redfish request and each IPMI chassis command"},
		{"ignores-override", "accepts a boot override but does not save it"},
		{"loses-override", "reports the boot override but ignores it at boot"},
		{"sessions-full", "has reached its session limit"},
		{"one-session", "allows one session at a time"},
		{"sessions-expire", "expires a session after three requests"},
		{"firmware-job", "is updating firmware"},
		{"no-shutdown", "does not support graceful shutdown: not listed (Redfish) or rejected (IPMI)"},
		{"shutdown-fails", "fails every other shutdown with 500 or FFh"},
		{"shutdown-keeps-failing", "fails every shutdown with 500 or FFh"},
		{"plain-light", "has an identify LED that cannot blink (Redfish) or stay on (IPMI)"},

		{"new-certificate", "Redfish: presents a certificate with a new key"},
		{"old-tls", "Redfish: supports only TLS 1.0 with RSA key exchange (also changes its key)"},
		{"negative-serial", "Redfish: has a certificate with a negative serial number"},
		{"no-redfish", "Redfish: is not available on the web server"},
		{"basic-only", "Redfish: supports only basic authentication"},
		{"one-request", "Redfish: fails concurrent requests"},
		{"flaky", "Redfish: fails every second read"},
		{"trailing-slash", "Redfish: redirects paths that do not end in a slash"},
		{"redirects-away", "Redfish: redirects the login to another address"},
		{"links-away", "Redfish: returns links to another address"},
		{"huge-answer", "Redfish: returns a 2 MiB system resource"},
		{"several-systems", "Redfish: lists another machine first"},
		{"button-only", "Redfish: offers only PushPowerButton and ForceOff, in an ActionInfo"},
		{"on-conflict", "Redfish: rejects every other power-on with 409"},
		{"chassis-light", "Redfish: exposes the identify LED on the chassis, as LocationIndicatorActive"},
		{"needs-mode", "Redfish: falls back to Legacy unless the override specifies a boot mode"},
		{"no-mode", "Redfish: reports no boot mode and rejects overrides that specify one"},
		{"read-only-mode", "Redfish: reports a boot mode but rejects overrides that specify one"},
		{"refused-but-set", "Redfish: rejects a boot override but applies it anyway"},
		{"uefi-target", "Redfish: reports Pxe as UefiTarget"},
		{"in-post", "Redfish: rejects boot overrides while the machine is on"},
		{"boot-at-sd", "Redfish: accepts boot overrides only at /SD"},
		{"boot-at-settings", "Redfish: accepts boot overrides only at @Redfish.Settings"},
		{"needs-etag", "Redfish: requires If-Match on updates but rejects it on actions"},
		{"etag-race", "Redfish: changes the ETag just before every other update"},
		{"broken-etag", "Redfish: does not recognize its own ETags"},
		{"refuses-shutdown", "Redfish: advertises graceful shutdown but rejects it as unsupported"},
		{"shutdown-forbidden", "Redfish: denies the account permission to shut down"},
		{"late-button", "Redfish: presses the power button but returns 504"},
		{"on-fails", "Redfish: fails every other power-on with 500"},
		{"powering-off", "Redfish: reports PoweringOff while the machine is on"},
		{"power-unknown", "Redfish: reports the power state as Unknown in every other response"},
		{"power-reset", "Redfish: reports the power state as Reset in every other response"},
		{"power-null", "Redfish: reports the power state as null in every other response"},
		{"power-stuck", "Redfish: never reports a valid power state"},
		{"reset-task", "Redfish: responds to a reset with 202 and a task"},
		{"reset-monitor", "Redfish: responds to a reset with 202 and only a task monitor"},
		{"no-power", "Redfish: fails to power on, with the reason in the response or task"},
		{"override-busy", "Redfish: rejects every other boot override as if the machine were in POST"},
		{"override-fails", "Redfish: fails every override with 500"},
		{"mode-is-a-job", "Redfish: setting a boot mode uses up the next boot and changes the firmware mode (Dell)"},
		{"insists-on-mode", "Redfish: reports a boot override but ignores it unless it has a mode (Supermicro)"},
		{"dell-with-ami", "Redfish: is AMI's BMC in a Dell server, and ignores a boot override unless it has a mode"},
		{"boot-next", "Redfish: reports Pxe as UefiBootNext"},
		{"shows-continuous", "Redfish: reports every boot override as Continuous"},
		{"paged", "Redfish: returns one collection member per page"},
		{"no-systems", "Redfish: lists no systems"},
		{"twin-system", "Redfish: lists another machine with the same UUID and serial number first"},
		{"serial-twin", "Redfish: lists another machine with the same serial number first"},
		{"system-fails", "Redfish: returns 503 for the machine's system resource"},
		{"empty-slot", "Redfish: lists an empty slot and its virtual drive first; both return 404"},
		{"system-pulled", "Redfish: lists the machine's system resource but returns 404 for it"},
		{"gpu-board", "Redfish: lists a GPU board first, which returns 503 while the machine is off"},
		{"dpu", "Redfish: also lists a DPU"},
		{"old-firmware", "Redfish: has older firmware in its BIOS, BMC and one power supply"},
		{"staged-job", "Redfish: has a firmware update staged for the next boot"},
		{"tasks-fail", "Redfish: returns 503 for the task list"},
		{"tasks-forbidden", "Redfish: denies the account access to the task list"},
		{"no-tasks", "Redfish: has no task service"},
		{"no-light", "Redfish: has no identify LED"},
		{"busy-login", "Redfish: responds to every other login with 503 and Retry-After"},
		{"login-fails", "Redfish: fails every other login with 500"},
		{"no-location", "Redfish: omits the Location header for a new session"},
		{"relative-location", "Redfish: returns only the session ID in Location, with no body"},
		{"token-refused", "Redfish: issues tokens but accepts only basic authentication"},
		{"root-needs-login", "Redfish: requires authentication for the service root"},

		{"media-at-manager", "media: lists virtual drives under the manager (iDRAC before 6.00)"},
		{"media-kvm-slot", "media: returns 405 for the first virtual drive (Cisco)"},
		{"media-image-only", "media: rejects all parameters except Image (Supermicro X11)"},
		{"media-asks-more", "media: reports the protocol, method and credentials as missing, one at a time"},
		{"media-by-patch", "media: requires PATCH with If-Match instead of actions (Lenovo)"},
		{"media-plain-url", "media: accepts only short URLs that end in .iso (Supermicro X12)"},
		{"media-eject-body", "media: rejects eject requests without a body (iLO)"},
		{"media-fails", "media: fails every other insert with 500 (iDRAC after an eject)"},
		{"media-usb-cd", "media: uses UsbCd for virtual media and Cd for a physical drive (Supermicro)"},
		{"media-dell", "media: boots virtual media through an OEM action (Dell)"},
		{"media-slot-1", "media: lists drive 2 first but boots only drive 1 (iDRAC 10)"},
		{"media-no-licence", "media: has no virtual media license"},
		{"media-https-only", "media: rejects http:// URLs (OpenBMC)"},
		{"media-nfs-only", "media: rejects HTTP as the TransferProtocolType"},
		{"media-unreachable", "media: cannot reach the server and returns an error"},
		{"media-stays-empty", "media: cannot reach the server and fails silently"},
		{"media-taken", "media: already has another ISO mounted"},

		{"bios-drops", "BIOS: accepts changes but does not save them"},
		{"bios-ignores", "BIOS: reports changes as pending but discards them at boot"},
		{"bios-job-hangs", "BIOS: does not finish a BIOS job (Dell)"},
		{"bios-no-licence", "BIOS: has no license for BIOS settings (Supermicro)"},
		{"bios-no-registry", "BIOS: has no attribute registry"},
		{"bios-no-settings", "BIOS: has no resource for changes (Gigabyte)"},

		{"drive-failed", "RAID: the drive in bay 1 has failed"},
		{"drive-failing", "RAID: the drive in bay 1 predicts its failure"},
		{"drive-swapped", "RAID: bay 0 has a drive with another serial number"},
		{"storage-fails", "RAID: returns 503 for storage resources"},
		{"raid-starting", "RAID: the controller takes no real-time changes yet"},
		{"raid-request-lost", "RAID: closes the connection without changing the volume"},
		{"raid-answer-lost", "RAID: accepts a volume change, then closes the connection"},
		{"raid-late-400", "RAID: accepts a volume change but returns 400 (iLO)"},
		{"raid-late-500", "RAID: accepts a volume change but returns 500"},
		{"raid-redirects", "RAID: accepts a volume change but redirects the request to itself"},
		{"raid-fails", "RAID: fails volume changes with 500"},
		{"raid-unauthorized", "RAID: rejects volume changes with 401"},
		{"raid-job-fails", "RAID: fails a volume's job (Dell)"},
		{"raid-job-hangs", "RAID: does not finish a volume's job (Dell)"},
		{"raid-job-hidden", "RAID: shows a volume's job only after 15 s (Dell)"},
		{"raid-job-stays", "RAID: fails to delete a job (Dell)"},

		{"suite-3-only", "IPMI: supports only cipher suite 3"},
		{"suite-17-only", "IPMI: supports only cipher suite 17"},
		{"ignores-suite-17", "IPMI: ignores logins that use cipher suite 17"},
		{"keys-by-first-role", "IPMI: fails authentication unless both login steps request the same role"},
		{"has-kg", "IPMI: requires a BMC key (Kg); this fault cannot be cleared"},
		{"node-busy", "IPMI: rejects every other power-on with C0h"},
		{"no-fru", "IPMI: has no FRU data"},
		{"fru-fails", "IPMI: fails to read the second half of the FRU data"},
		{"fru-in-words", "IPMI: addresses FRU data in words instead of bytes"},
		{"small-fru-reads", "IPMI: returns at most 8 bytes of FRU data per read"},
		{"operator", "IPMI: gives the account the Operator role"},
		{"needs-admin", "IPMI: restricts boot options and the console to administrators"},
		{"doubles-packets", "IPMI: sends every packet twice"},
		{"damaged-packets", "IPMI: sends a truncated copy before each encrypted packet"},
		{"valid-bit-expires", "IPMI: expires the boot override before power-on (60 s timeout)"},
		{"no-parameter-3", "IPMI: cannot disable the 60 s boot override timeout"},
	}
}

// SetFaults replaces the BMC's faults. Without names, it repairs the BMC.
func (b *BMC) SetFaults(names ...string) error {
	var known []string
	for _, fault := range Faults() {
		known = append(known, fault.Name)
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return fmt.Errorf("unknown BMC fault %q; choose from %s", name, strings.Join(known, ", "))
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.faults.Store(new(slices.Clone(names)))
	b.configureIPMI()
	return nil
}

func (b *BMC) has(fault string) bool {
	return slices.Contains(*b.faults.Load(), fault)
}

// everyOther is true at the first, third, fifth … occasion of a fault. The caller holds b.mu.
func (b *BMC) everyOther(fault string) bool {
	b.struck[fault] = b.has(fault) && !b.struck[fault]
	return b.struck[fault]
}

// failsShutdown reports whether this shutdown ends in an internal error. The caller holds b.mu.
func (b *BMC) failsShutdown() bool {
	return b.everyOther("shutdown-fails") || b.has("shutdown-keeps-failing")
}

// sessionsFull reports whether a login has to be refused.
func (b *BMC) sessionsFull(open int) bool {
	return b.has("sessions-full") || b.has("one-session") && open > 0 || open >= maxSessions
}
