package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/host/confine"
	"github.com/lpmos/lpmos/appliance/host/systemd"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/images/bootimage"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Host is what is examined: this host and its node's configuration.
type Host struct {
	Config    config.Config
	ConfigErr error  // why there is no configuration
	File      string // the configuration file, if any
	Version   string // of this binary

	BootFiles fs.FS
	Now       func() time.Time
	Inner     []string      // arguments that run this program as a process of the self-test
	Listen    time.Duration // for other DHCP servers, on each interface
	// BootErr is why there are no BootFiles, and BootWarning says that they are of another version.
	BootErr     error
	BootWarning string
	// Inside means that this is the node itself, which has its ports open, cannot run programs and is not
	// root.
	Inside bool
	// CheckDir refuses a data directory that a node would not give to its user.
	CheckDir func(dir string) error

	node    *running // set by lookForNode
	adopted bool     // the interfaces in Config are the running node's

	// Set by readNetworks, if a node is running.
	activity types.Network
	subnets  []types.Subnet
	stats    *types.Stats // nil if the node did not respond
}

// Checks returns the tree of all checks.
func Checks(h *Host) []Check {
	h.node = &running{}
	h.readNetworks()
	h.adoptInterfaces()
	h.applyClusterSettings()
	return []Check{
		{ID: "configuration", Look: h.configuration, Under: append([]Check{
			{ID: "node", Look: h.lookForNode, Under: []Check{
				{ID: "cluster", Look: h.cluster},
				{ID: "alarms", Look: h.alarms},
				h.dropped(),
				{ID: "shutdowns", Look: h.shutdowns},
				{ID: "backup", Look: h.backup},
				h.attention(),
			}},
			{ID: "routers", Look: h.routers},
			{ID: "arp-and-routes", Look: h.arpAndRoutes},
			{ID: "privileges", Look: h.privileges},
			{ID: "clock", Look: h.clock},
			{ID: "data-dir", Look: h.dataDir, Under: []Check{
				{ID: "data-owner", Look: h.dataOwner},
				{ID: "data-space", Look: h.dataSpace, Under: []Check{
					{ID: "data-sync", Look: h.dataSync},
				}},
				{ID: "raft-log", Look: h.raftLog},
				{ID: "lease-file", Look: h.leaseFile},
				{ID: "images", Look: h.imageStore},
				{ID: "certificates", Look: h.certificates},
			}},
			{ID: "tls-certificate", Look: h.tlsCertificate},
			{ID: "port-dashboard", Look: h.portDashboard},
			{ID: "port-cluster", Look: h.portCluster},
		}, h.interfaces()...)},
		{ID: "boot-image", Look: h.bootImage, Under: []Check{{ID: "sbat", Look: h.sbatLevel}, h.selfTest()}},
		{ID: "bmc", Look: h.bmcs},
		{ID: "service", Look: h.service},
	}
}

func ok(format string, args ...any) Finding {
	return Finding{Verdict: OK, Reason: fmt.Sprintf(format, args...)}
}

func skip(format string, args ...any) Finding {
	return Finding{Verdict: Skip, Reason: fmt.Sprintf(format, args...)}
}

func warn(fix, format string, args ...any) Finding {
	return Finding{Verdict: Warn, Reason: fmt.Sprintf(format, args...), Fix: fix}
}

func fail(fix, format string, args ...any) Finding {
	return Finding{Verdict: Fail, Reason: fmt.Sprintf(format, args...), Fix: fix}
}

func (h *Host) configuration(context.Context) Finding {
	if h.ConfigErr != nil {
		f := fail("", "%v", h.ConfigErr)
		var fault *config.Error
		switch {
		case errors.As(h.ConfigErr, &fault) && fault.Hint != "":
			f.Fix = fault.Hint
		case h.File != "":
			f.Fix = "edit " + h.File + " (lpmos config reference lists all keys)"
		default:
			f.Fix = "run lpmos config reference to list all keys"
		}
		return f
	}
	from := "using flags, environment variables and defaults (no configuration file)"
	switch {
	case h.Inside:
		from = "using the node's startup configuration"
	case h.File != "":
		from = "loaded from " + h.File
	}
	if h.adopted {
		return ok("%s; interfaces were taken from the running node", from)
	}
	if len(h.Config.Interfaces) == 0 {
		return warn("run sudo lpmos up to choose a network interactively, or specify --interface NAME,mode=proxy",
			"%s; no interface is configured, so machines cannot boot from this node", from)
	}
	return ok("%s", from)
}

// privileges checks the capabilities of the running node, or else of this process.
func (h *Host) privileges(context.Context) Finding {
	if h.node.pid != 0 {
		set, err := effective(h.node.pid)
		if err != nil {
			return skip("cannot read the node's capabilities: %v", err)
		}
		if missing := missingCaps(set); missing != "" && len(h.Config.Interfaces) > 0 {
			return fail("start the node as root (it drops privileges automatically), or use the systemd service from lpmos unit", "the node (process %d) lacks %s", h.node.pid, missing)
		}
		return ok("the node (process %d) has the required capabilities", h.node.pid)
	}
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var have [2]unix.CapUserData
	if err := unix.Capget(&header, &have[0]); err != nil {
		return skip("cannot read the capabilities of this process: %v", err)
	}
	if missing := missingCaps(uint64(have[0].Effective)); missing != "" {
		return warn("sudo lpmos doctor", "running as user %d without %s; a node started this way cannot bind ports below 1024, and some checks are skipped", os.Geteuid(), missing)
	}
	return ok("running as user %d with permission to bind any port", os.Geteuid())
}

// missingCaps names those of a node's capabilities that are not in the set.
func missingCaps(set uint64) string {
	names := map[int]string{unix.CAP_NET_BIND_SERVICE: "cap_net_bind_service", unix.CAP_NET_RAW: "cap_net_raw"}
	var missing []string
	for _, c := range confine.Kept {
		if set&(1<<c) == 0 {
			missing = append(missing, names[c])
		}
	}
	return strings.Join(missing, " and ")
}

// effective reads the capabilities of another process.
func effective(pid int) (set uint64, err error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(b), "\nCapEff:")
	if _, err := fmt.Sscanf(strings.TrimSpace(rest), "%x", &set); err != nil {
		return 0, fmt.Errorf("process %d: no capabilities in its status file", pid)
	}
	return set, nil
}

func (h *Host) clock(context.Context) Finding {
	const set = "sudo timedatectl set-ntp true"
	now := h.Now()
	if now.Before(trust.Earliest) {
		return fail(set, "the system time (%s) is earlier than the lpmos build date; certificates and approvals require a correct clock", now.UTC().Format("2006-01-02 15:04"))
	}
	for _, m := range h.node.others() {
		switch off := m.ClockOff; {
		case off > 60 || off < -60:
			return fail(set, "the clock on %s is off by %.0f s; approvals, sessions and tokens will expire at the wrong time", m.Name, off)
		case off > 2 || off < -2:
			return warn(set, "the clock on %s is off by %.1f s", m.Name, off)
		}
	}
	it := "the system time is " + now.UTC().Format("2006-01-02 15:04:05 MST")
	var t unix.Timex // no mode bits, so nothing is set
	switch state, err := unix.Adjtimex(&t); {
	case err != nil: // the node's systemd unit forbids this call
		return ok("%s; cannot determine whether the clock is synchronized", it)
	case state == unix.TIME_ERROR || t.Status&unix.STA_UNSYNC != 0:
		return warn(set, "%s, but the clock is not synchronized", it)
	}
	return ok("%s, and the clock is synchronized", it)
}

func (h *Host) bootImage(context.Context) Finding {
	const fix = "sudo lpmos boot-image build, or sudo lpmos boot-image import FILE"
	err := h.BootErr
	if err == nil {
		err = bootimage.Damage(h.BootFiles)
	}
	switch {
	case errors.Is(err, fs.ErrPermission):
		return skip("no permission to read the boot image; run sudo lpmos doctor")
	case h.BootErr == nil && errors.Is(err, bootimage.ErrDamaged):
		return fail("download the binary again, or run "+fix, "%v", err)
	case err != nil:
		return fail(fix, "%v", err)
	case h.BootWarning != "":
		return warn(fix, "%s", h.BootWarning)
	}
	const whole = "all %d files match their SHA-256 checksums"
	if !bootimage.HasARM64(h.BootFiles) {
		return ok(whole+"; the arm64 agent is not included", len(bootimage.Names()))
	}
	return ok(whole, len(bootimage.Names())+len(bootimage.NamesARM64()))
}

func (h *Host) selfTest() Check {
	var t selfTested
	of := func(shape, firmware string) func(context.Context) Finding {
		return func(context.Context) Finding {
			if fault := t.Faults[shape]; fault != "" {
				return fail("this is a bug in lpmos; please report it and include this output", "a simulated %s machine failed to boot: %s", firmware, fault)
			}
			return ok("a simulated %s machine %s", firmware, t.Boots[shape])
		}
	}
	return Check{ID: "self-test",
		Look: func(ctx context.Context) Finding {
			if h.Inside {
				return skip("the node process cannot run the self-test; run lpmos doctor on its host")
			}
			if t = selfTest(ctx, h.Inner); t.Broken != "" {
				return skip("the self-test did not run: %s", t.Broken)
			}
			return ok("started two simulated machines to test PXE boot on an isolated network")
		},
		Under: []Check{
			{ID: "self-test-bios", Look: of("bios", "BIOS")},
			{ID: "self-test-uefi", Look: of("uefi", "UEFI")},
		}}
}

const (
	unitFile        = "/etc/systemd/system/lpmos.service"
	packageUnitFile = "/usr/lib/systemd/system/lpmos.service"
)

func (h *Host) service(context.Context) Finding {
	if _, err := os.Stat("/run/systemd/system"); err != nil {
		return skip("systemd is not running on this host")
	}
	b, err := os.ReadFile(unitFile)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if _, err := os.Stat(packageUnitFile); err == nil {
			return ok("the packaged systemd unit is installed")
		}
		return skip("the lpmos service is not installed; run lpmos unit to generate a unit file")
	case err != nil:
		return skip("%v", err)
	case string(b) != systemd.Unit:
		return warn("diff <(lpmos unit) "+unitFile, "%s differs from this version's default unit; ignore this if you customized it", unitFile)
	}
	return ok("%s matches this version's default unit", unitFile)
}
