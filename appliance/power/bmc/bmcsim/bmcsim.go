// Package bmcsim is a BMC for virtual machines and tests. It speaks IPMI 2.0 and Redfish, and
// can be given the faults of real BMCs.
package bmcsim

import (
	"cmp"
	"context"
	"crypto/rsa"
	"io"
	"sync"
	"sync/atomic"
	"time"

	ipmi "github.com/bougou/go-ipmi/pkg/bmc"
)

// maxSessions is an iDRAC's limit.
const maxSessions = 8

// Host is the machine that a BMC controls. Its methods must not call the BMC.
type Host interface {
	IsOn() bool
	// PowerOn is called only while the machine is off; PowerOff and PressButton only while it is on.
	PowerOn(netboot bool) error
	PowerOff() error
	PressButton() error
	// Serial connects to the serial port. While a console is open, it is called again whenever it
	// fails or its stream ends.
	Serial() (io.ReadWriteCloser, error)
}

// Config describes a BMC.
type Config struct {
	Host           Host
	User, Password string
	UUID, Serial   string
	Model          string
	BIOSVersion    string        // 1.0 if empty
	MACs           []string      // of the machine's cards; only Redfish lists them
	Health         string        // OK if empty
	UEFI           bool          // such a machine ignores an override that asks for a BIOS boot
	Delay          time.Duration // of the fault "slow"; 30 s if zero
	Latency        time.Duration // of every request that "slow" would delay
	SharedKey      bool          // its certificate has the key of all others with this setting
	// BootMedium, if set, gives the BMC virtual media. It takes the place of Host.PowerOn for a start from them.
	BootMedium func(*io.SectionReader) error
	Elsewhere  string // HOST:PORT for the faults "redirects-away" and "links-away"

	// Vendor, if set, is one of Vendors. The BMC then identifies itself like that vendor's, and locks its account.
	Vendor             string
	BMCMAC             string
	MustChangePassword bool          // Redfish shows nothing until Password has been replaced
	PasswordDelay      time.Duration // until a new password works
	IPMIOff            bool          // until it is enabled over Redfish
	PXEOff             bool          // until it is enabled in the vendor's BIOS settings
	PXEPending         bool          // it was enabled there, but a Dell has no job for that
	POSTTime           time.Duration // until pending settings are applied; a Dell's BIOS job takes as long again
	// OnPOST, if set, is told before each power-on whether PXE will work on the cabled NIC, and how long until the boot.
	OnPOST func(pxe bool, delay time.Duration)
	// RAID, if set, gives the machine a RAID controller.
	RAID *RAID
}

// BMC is one machine's controller. Both protocols show the same state.
type BMC struct {
	config   Config
	faults   atomic.Pointer[[]string]
	ipmi     *ipmi.BMC
	oldKey   func() (*rsa.PrivateKey, error)
	logins   atomic.Int64
	requests atomic.Int64 // Redfish requests in progress
	ipmiOff  atomic.Bool

	mu         sync.Mutex
	account    account
	bios       biosState
	storage    storage
	override   override
	light      bool
	slots      [2]medium
	inserts    int
	struck     map[string]bool
	sessions   map[string]*session // of Redfish, by token
	resetTask  resetTask
	modesNamed int
	version    int // the ETag
	ipmiPort   int
	keepValid  bool // the IPMI override does not expire
}

// override says how the machine starts next.
type override struct {
	network, uefi, persistent bool
	target                    string    // of a start from a CD
	futile                    bool      // it is shown, and the firmware does not follow it
	expires                   time.Time // zero for never
}

// New returns a BMC without faults.
func New(config Config) *BMC {
	b := &BMC{
		config:   config,
		oldKey:   sync.OnceValues(newOldKey),
		override: override{uefi: config.UEFI},
		struck:   map[string]bool{},
		sessions: map[string]*session{},
	}
	b.account = account{password: config.Password, mustChange: config.MustChangePassword, lacksIPMI: config.IPMIOff && config.Vendor == Lenovo}
	b.ipmiOff.Store(config.IPMIOff)
	b.bios = newBIOS(config)
	b.ipmi = newIPMI(config)
	_ = b.SetFaults() // only an unknown name fails
	b.initStorage()
	if config.RAID != nil && config.RAID.OnStart != nil {
		config.RAID.OnStart(func() time.Duration {
			b.mu.Lock()
			defer b.mu.Unlock()
			return b.startStagedRAIDJob(0)
		})
	}
	return b
}

// State is what can be seen of a BMC from inside.
type State struct {
	Light      bool
	Sessions   int  // open now
	Logins     int  // attempts so far
	Inserted   bool // a medium is in one of its drives
	Inserts    int  // media inserted so far
	ModesNamed int  // Redfish overrides that have named a boot mode

	FailedLogins    int // over Redfish
	Locked          bool
	PasswordChanges int
	IPMIEnabled     bool
}

// State returns the current state.
func (b *BMC) State() State {
	b.mu.Lock()
	defer b.mu.Unlock()
	return State{Light: b.light, Inserted: b.slots != [2]medium{}, Sessions: len(b.sessions) + b.ipmi.Sessions.Count(), Logins: int(b.logins.Load()), ModesNamed: b.modesNamed,
		Inserts: b.inserts, FailedLogins: b.account.failures, Locked: time.Now().Before(b.account.lockedUntil),
		PasswordChanges: b.account.changes, IPMIEnabled: !b.ipmiOff.Load()}
}

// BootByItself is for a host that has just rebooted or started without the BMC. Like a power-on, that begins a POST and
// uses up the boot override. It reports whether the host boots from the network.
func (b *BMC) BootByItself() (netboot bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.post()
	_, netboot = b.takeOverride()
	return netboot
}

func (b *BMC) password() string {
	if b.has("wrong-password") {
		return "not " + b.account.password
	}
	return b.account.password
}

func (b *BMC) delay(ctx context.Context) {
	delay := b.config.Latency
	if b.has("slow") {
		delay = cmp.Or(b.config.Delay, 30*time.Second)
	}
	if delay > 0 {
		select {
		case <-ctx.Done():
		case <-time.After(delay):
		}
	}
}

// The callers of the methods below hold b.mu.

func (b *BMC) setOverride(o override) {
	if !b.has("ignores-override") {
		b.override = o
	}
}

func (b *BMC) powerOn() error {
	if b.config.Host.IsOn() {
		return nil
	}
	b.post()
	o, netboot := b.takeOverride()
	if disc := b.discFor(o); disc != nil {
		return b.config.BootMedium(disc)
	}
	return b.config.Host.PowerOn(netboot)
}

// takeOverride returns the override for this boot, and whether the firmware follows it to the network.
func (b *BMC) takeOverride() (o override, netboot bool) {
	o = b.override
	expired := !o.expires.IsZero() && (time.Now().After(o.expires) || b.has("valid-bit-expires"))
	b.override.network, b.override.expires = o.network && o.persistent && !expired, time.Time{}
	b.override.target = ""
	isLost := o.futile || expired || b.has("loses-override")
	fitsFirmware := o.uefi || !b.config.UEFI
	return o, o.network && b.pxeWorks() && fitsFirmware && !isLost
}

func (b *BMC) powerOff() error {
	if !b.config.Host.IsOn() {
		return nil
	}
	defer b.settlePOST()
	return b.config.Host.PowerOff()
}

func (b *BMC) shutDown() error {
	if !b.config.Host.IsOn() {
		return nil
	}
	defer b.settlePOST()
	return b.config.Host.PressButton()
}

func (b *BMC) pushButton() error {
	if b.config.Host.IsOn() {
		return b.shutDown()
	}
	return b.powerOn()
}

func (b *BMC) restart() error {
	if err := b.powerOff(); err != nil {
		return err
	}
	return b.powerOn()
}
