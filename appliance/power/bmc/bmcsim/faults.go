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
		{"wrong-password", "has another password than the configured one"},
		{"silent", "does not answer"},
		{"slow", "takes 30 s for each Redfish request and each IPMI chassis command"},
		{"ignores-override", "accepts a boot override and does not keep it"},
		{"loses-override", "shows the boot override, and boots as usual"},
		{"sessions-full", "has no free session"},
		{"one-session", "allows one session at a time"},
		{"sessions-expire", "ends a session after three requests"},
		{"firmware-job", "is updating firmware"},
		{"no-shutdown", "has no shutdown: does not list it (Redfish) or calls it invalid (IPMI)"},
		{"shutdown-fails", "fails every other shutdown with 500 or FFh"},
		{"shutdown-keeps-failing", "fails every shutdown with 500 or FFh"},
		{"plain-light", "has an identify light that cannot blink (Redfish) or stay on (IPMI)"},

		{"new-certificate", "Redfish: has another key"},
		{"old-tls", "Redfish: has only TLS 1.0 with RSA key exchange, and so another key"},
		{"negative-serial", "Redfish: has a certificate with a negative serial number"},
		{"no-redfish", "Redfish: is missing from the web server"},
		{"basic-only", "Redfish: has no sessions"},
		{"one-request", "Redfish: fails requests that overlap"},
		{"flaky", "Redfish: fails every second read"},
		{"trailing-slash", "Redfish: redirects paths that do not end in a slash"},
		{"redirects-away", "Redfish: redirects the login to another address"},
		{"links-away", "Redfish: names another address in its links"},
		{"huge-answer", "Redfish: describes the system in 2 MiB"},
		{"several-systems", "Redfish: lists another machine first"},
		{"button-only", "Redfish: offers only PushPowerButton and ForceOff, in an ActionInfo"},
		{"on-conflict", "Redfish: refuses every other power-on with 409"},
		{"chassis-light", "Redfish: has the light on the chassis, as LocationIndicatorActive"},
		{"needs-mode", "Redfish: falls back to Legacy unless the override names a mode"},
		{"no-mode", "Redfish: has no boot mode, and refuses an override that names one"},
		{"read-only-mode", "Redfish: shows a boot mode, and refuses an override that names one"},
		{"refused-but-set", "Redfish: refuses an override and sets it"},
		{"uefi-target", "Redfish: shows UefiTarget for Pxe"},
		{"in-post", "Redfish: refuses an override while the machine is on"},
		{"boot-at-sd", "Redfish: takes an override only at /SD"},
		{"boot-at-settings", "Redfish: takes an override only at @Redfish.Settings"},
		{"needs-etag", "Redfish: demands If-Match on changes, and refuses it on actions"},
		{"etag-race", "Redfish: changes the ETag just before every other change"},
		{"broken-etag", "Redfish: does not recognise its own ETags"},
		{"refuses-shutdown", "Redfish: lists a shutdown, and refuses it as unsupported"},
		{"shutdown-forbidden", "Redfish: does not allow the account a shutdown"},
		{"late-button", "Redfish: presses the power button, and answers 504"},
		{"on-fails", "Redfish: fails every other power-on with 500"},
		{"powering-off", "Redfish: shows PoweringOff while the machine is on"},
		{"reset-task", "Redfish: answers a reset with 202 and a task"},
		{"reset-monitor", "Redfish: answers a reset with 202 and only a task monitor"},
		{"no-power", "Redfish: cannot power on, and says why in the answer or its task"},
		{"override-busy", "Redfish: refuses every other override as if the machine were in POST"},
		{"override-fails", "Redfish: fails every override with 500"},
		{"mode-is-a-job", "Redfish: is a Dell, where naming a mode takes the next start and changes the firmware's mode"},
		{"insists-on-mode", "Redfish: is a Supermicro that shows an override without a mode, and boots as usual"},
		{"boot-next", "Redfish: shows UefiBootNext for Pxe"},
		{"shows-continuous", "Redfish: shows every override as Continuous"},
		{"paged", "Redfish: gives one member of a collection per page"},
		{"no-systems", "Redfish: lists no system"},
		{"twin-system", "Redfish: lists another machine with the same UUID and serial number first"},
		{"serial-twin", "Redfish: lists another machine with the same serial number first"},
		{"system-fails", "Redfish: answers 503 for the machine's own system"},
		{"empty-slot", "Redfish: lists an empty slot and its virtual drive first, which answer 404"},
		{"system-pulled", "Redfish: lists the machine's own system, and answers 404 for it"},
		{"gpu-board", "Redfish: lists a GPU board first, which answers 503 while the machine is off"},
		{"dpu", "Redfish: also lists a DPU"},
		{"staged-job", "Redfish: has a firmware update that waits for the next start"},
		{"tasks-fail", "Redfish: answers 503 for its tasks"},
		{"tasks-forbidden", "Redfish: does not show the account its tasks"},
		{"no-tasks", "Redfish: has no task service"},
		{"no-light", "Redfish: has no identify light"},
		{"busy-login", "Redfish: answers every other login with 503 and Retry-After"},
		{"login-fails", "Redfish: fails every other login with 500"},
		{"no-location", "Redfish: sends no Location for a session"},
		{"relative-location", "Redfish: sends only a session's id as its Location, and no body"},
		{"token-refused", "Redfish: hands out tokens, and takes only basic authentication"},
		{"root-needs-login", "Redfish: wants a login for the service root"},

		{"media-at-manager", "media: has its drives under the manager, as an iDRAC before 6.00"},
		{"media-kvm-slot", "media: lists a drive first that answers 405, as Cisco does"},
		{"media-image-only", "media: refuses any parameter but Image, as Supermicro's X11 does"},
		{"media-asks-more", "media: asks for the protocol, the method and an account, one after another"},
		{"media-by-patch", "media: has no actions, and takes PATCH with If-Match, as Lenovo does"},
		{"media-plain-url", "media: takes only a short URL that ends in .iso, as Supermicro's X12 does"},
		{"media-eject-body", "media: refuses an eject without a body, as iLO does"},
		{"media-fails", "media: fails every other insert with 500, as an iDRAC does after an eject"},
		{"media-usb-cd", "media: boots them as UsbCd, and takes Cd for a real drive, as Supermicro does"},
		{"media-dell", "media: is a Dell, which boots them through an OEM action"},
		{"media-slot-1", "media: lists drive 2 first and boots only drive 1, as iDRAC 10 does"},
		{"media-no-licence", "media: has no licence for them"},
		{"media-https-only", "media: refuses an http:// URL, as OpenBMC does"},
		{"media-nfs-only", "media: refuses HTTP as the TransferProtocolType"},
		{"media-unreachable", "media: cannot reach the server, and says so"},
		{"media-stays-empty", "media: cannot reach the server, and says nothing"},
		{"media-taken", "media: holds somebody else's"},

		{"suite-3-only", "IPMI: has only cipher suite 3"},
		{"suite-17-only", "IPMI: has only cipher suite 17"},
		{"ignores-suite-17", "IPMI: does not answer a login with cipher suite 17"},
		{"keys-by-first-role", "IPMI: makes the password seem wrong unless both steps of the login name the same role"},
		{"has-kg", "IPMI: has a BMC key (Kg); this cannot be repaired"},
		{"node-busy", "IPMI: refuses every other power-on with C0h"},
		{"no-fru", "IPMI: has no FRU"},
		{"fru-fails", "IPMI: fails to read the second half of its FRU"},
		{"fru-in-words", "IPMI: counts its FRU in words"},
		{"small-fru-reads", "IPMI: reads at most 8 bytes of its FRU at once"},
		{"operator", "IPMI: gives the account the Operator role"},
		{"needs-admin", "IPMI: allows boot options and the console only to administrators"},
		{"doubles-packets", "IPMI: sends every packet twice"},
		{"damaged-packets", "IPMI: sends a truncated copy before each encrypted packet"},
		{"valid-bit-expires", "IPMI: acts as if 60 s passed between override and power-on"},
		{"no-parameter-3", "IPMI: does not know the boot option that stops those 60 s"},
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
			return fmt.Errorf("%q is not a fault of a BMC; choose from %s", name, strings.Join(known, ", "))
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
