// Package agent is the agent's main loop: report the hardware, wait for an approval, install,
// report the result, and boot from the local disk.
//
// It knows up to three nodes and talks to one at a time. A busy node sends a keep-alive every two
// seconds. If a node sends nothing for five, refuses connections or is cut off, the agent fails
// over with the same session and task: what one node has acknowledged, all others know. Verified
// chunks are on the disk and are never fetched again.
//
// It trusts only nodes of the pinned cluster, whatever the machine's clock says. Its session is a
// key that it generates; every request is signed with it, for the connection that carries it.
//
// The network, the inventory and the installer are passed in, so that the same code runs on a bare
// machine, in a test, and a thousand times over in a simulated fleet.
package agent

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/grant"
	"github.com/lpmos/lpmos/agent/pin"
	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/share"
	"github.com/lpmos/lpmos/agent/wire"
)

// Source is where an installer gets an image from. Package
// agent/install declares the same methods on its side.
type Source interface {
	// Manifest fetches the manifest of an image.
	Manifest(ctx context.Context, digest string) (wire.Manifest, error)
	// Next asks the node what to fetch next and from where.
	Next(ctx context.Context, req wire.NextRequest) (wire.NextResponse, error)
	// Fetch opens one chunk, as the gzip member it is stored as.
	Fetch(ctx context.Context, url string) (share.Body, error)
	// Cache returns where the install keeps chunks for neighbours.
	Cache() *share.Cache
	// Drivers fetches a wire.DriverSet's file.
	Drivers(ctx context.Context, sha256 string) ([]byte, error)
	// RecoveryKey returns the key that the cluster has committed for an encrypted install.
	RecoveryKey(ctx context.Context, taskID string, generation uint64) (string, error)
}

// Installer writes an image to a disk as a grant allows. It calls allowed right before the first
// write, because grants expire. It fails with a *wire.TaskError.
type Installer interface {
	Install(ctx context.Context, grant wire.Grant, allowed func() error, src Source, report func(wire.Progress)) error
}

// Grants verifies that a node's permission to erase is valid for this machine.
type Grants interface {
	Open(signed *wire.SignedGrant, machineID string) (grant wire.Grant, allowed func() error, err error)
}

// Config configures an agent. Nodes, Trust, MAC, Collect and Installer are required.
type Config struct {
	Nodes     []string                                                             // base URLs, wire.MaxNodes at most, tried in order
	Trust     *pin.Verifier                                                        // verifies nodes; nothing is sent to anyone else
	Claim     string                                                               // the code of this boot, which begins a session
	Key       ed25519.PrivateKey                                                   // of the session; nil makes one
	Trusted   func()                                                               // optional; called once, when the first node is verified
	Reported  func(machineID string)                                               // optional; called after every accepted report
	ClockOff  int64                                                                // seconds that the machine's clock is ahead, if it is far off
	MAC       string                                                               // of the interface the agent came up on; lower case, colons
	BootMAC   string                                                               // of the interface the firmware booted from; "" if it did not say
	IP        string                                                               // its address there
	Version   string                                                               // of the agent
	BootID    string                                                               // random, new in each start; "" makes one
	Collect   func() wire.Inventory                                                // looks at the machine
	Grants    Grants                                                               // nil: grants are verified with Trust
	Installer Installer                                                            // writes the disk
	Console   *Console                                                             // nil: silence
	Rand      func() float64                                                       // 0 to 1, spreads retries; nil: no spread
	Now       func() time.Time                                                     // nil: time.Now
	Sleep     func(context.Context, time.Duration) error                           // nil: really sleeps; ends early with ctx's error
	Dial      func(ctx context.Context, network, address string) (net.Conn, error) // nil: TCP
	Silence   time.Duration                                                        // fail over when a node sends nothing for this long; 0: 5 s

	Heard   func()          // optional; called whenever a node has served a request
	SetTime func(time.Time) // optional; called if the answer to a report has the node's time

	Listen     func() (net.Listener, error) // opens the port that neighbours fetch chunks from, for one install; nil: none are served
	CacheBytes int                          // memory for the chunks that are served; the rest is read from the disk

	// LoadKernel prepares a fast boot of the system on a disk. Its error is a clause for people. nil: the
	// machine always restarts.
	LoadKernel func(wire.DiskID, wire.BootEntry) error
	// HostKey, if set, returns the public SSH host key that the latest install has written, or "".
	HostKey func() string

	CreateBMCAccount func(context.Context, wire.BMCAccount) wire.BMCAccountResult // nil: the machine has no BMC

	// Read takes the readings of the disks and cards that it is given: after each report, and then
	// every ReadEvery (0: 5 s). When its context ends, it returns and sends no more commands to disks.
	// During a task the inventory's Disks are nil, and no card may be disturbed. nil: there are no readings.
	Read      func(context.Context, wire.Inventory) wire.Readings
	ReadEvery time.Duration
	// Test tries the memory and reads the disks for a check. It returns what it has when its context
	// ends, which has a deadline. nil: only the link is tried.
	Test func(context.Context, wire.Inventory) (memory wire.Trial, disks []wire.DiskTrial)

	// Record makes a recording of the hardware, by its context's deadline. Its error is a clause for people.
	// nil: the agent offers none.
	Record func(context.Context) ([]byte, error)
}

// Outcome says why Run returned.
type Outcome string

// The outcomes. All but a fast boot end in a restart of the machine.
const (
	OutcomeInstalled Outcome = "installed" // the disk is written and the node knows
	OutcomeFastBoot  Outcome = "fast boot" // the same, and the new system's kernel is loaded
	OutcomeOwnDisk   Outcome = "own disk"  // the node says: boot your own disk
)

// Agent is one machine's agent.
type Agent struct {
	cfg         Config
	node        *client
	con         *Console
	reason      string   // last sentence shown while waiting
	fingerprint string   // of the inventory that the node has; see quirks.Fingerprint
	hashes      []string // by which a node may name that inventory in a plan
	answers     int      // see countAnswers
	bmcAddress  string   // in that inventory
	id          string   // of this machine, assigned by the node

	readings *readings
	checking *checkRun      // the latest check, or nil
	beside   sync.WaitGroup // the goroutines of both
}

// New checks the configuration.
func New(cfg Config) (*Agent, error) {
	switch {
	case len(wire.Nodes(cfg.Nodes)) == 0:
		return nil, errors.New("no node address: lpmos.node=https://ADDRESS is missing from the kernel command line")
	case cfg.Trust == nil:
		return nil, errors.New("cannot verify the node: lpmos.pin is missing from the kernel command line")
	case cfg.MAC == "":
		return nil, errors.New("no MAC address: cannot identify the boot NIC")
	case cfg.Collect == nil || cfg.Installer == nil:
		return nil, errors.New("agent: Collect and Installer are required")
	}
	if cfg.Grants == nil {
		cfg.Grants = grant.NewChecker(cfg.Trust)
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Sleep == nil {
		cfg.Sleep = plain.Sleep
	}
	if cfg.Rand == nil {
		cfg.Rand = func() float64 { return 0.5 }
	}
	if cfg.Console == nil {
		cfg.Console = NewConsole(io.Discard, cfg.Now)
	}
	if cfg.Key == nil {
		cfg.Key = NewKey()
	}
	if cfg.BootID == "" {
		cfg.BootID = NewBootID()
	}
	node := newClient(cfg)
	return &Agent{cfg: cfg, node: node, con: cfg.Console, readings: newReadings(cfg, node)}, nil
}

// Run returns when the machine should restart or ctx ends.
func (a *Agent) Run(ctx context.Context) (Outcome, error) {
	defer a.node.http.Close()
	if err := a.report(ctx); err != nil {
		return "", err
	}

	// Not earlier: a node refuses the lines of a boot that it does not know.
	logs, stop := context.WithCancel(ctx)
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		a.con.ship(logs, a.node, a.cfg.Sleep)
	}()
	defer func() { stop(); <-sent }()

	ctx, leave := context.WithCancel(ctx)
	defer a.beside.Wait()
	defer leave()
	a.beside.Go(func() { a.readings.watch(ctx) })

	for {
		answer, err := a.node.approval(ctx)
		if err != nil {
			if err := a.backOff(ctx, err); err != nil {
				return "", err
			}
			continue
		}
		switch answer.Verdict {
		case wire.VerdictReboot:
			a.con.Printf("%s", cmp.Or(answer.Reason, "the node requested a boot from the local disk"))
			return OutcomeOwnDisk, nil
		case wire.VerdictReport:
			a.con.Printf("the node requested a new inventory")
			// Two machines with the same ids keep taking the session from each other; the pause keeps them
			// from spinning.
			if err := a.cfg.Sleep(ctx, refusedPause); err != nil {
				return "", err
			}
			if err := a.report(ctx); err != nil {
				return "", err
			}
		case wire.VerdictInstall:
			a.stopCheck()
			outcome, err := a.work(ctx, answer.SignedGrant)
			if err != nil || outcome != "" {
				return outcome, err
			}
		case wire.VerdictBMCAccount:
			if err := a.createBMCAccount(ctx, answer.BMCAccount); err != nil {
				return "", err
			}
		case wire.VerdictCheck:
			if err := a.runCheck(ctx, answer.Check); err != nil {
				return "", err
			}
		case wire.VerdictRecord:
			a.stopCheck()
			if err := a.record(ctx); err != nil {
				return "", err
			}
		default:
			a.waiting(answer.Reason)
			if answer.Elsewhere {
				a.node.nodes.turn(a.node.base())
				if err := a.cfg.Sleep(ctx, refusedPause); err != nil {
					return "", err
				}
			}
			if err := a.lookAgain(ctx); err != nil {
				return "", err
			}
		}
	}
}

// report collects the inventory and sends it, retrying until it is accepted.
func (a *Agent) report(ctx context.Context) error {
	inv := a.cfg.Collect()
	a.readings.saw(inv)
	a.fingerprint = quirks.Fingerprint(&inv)
	a.hashes = []string{inv.Hash(), inv.HashWithAllCards()}
	a.bmcAddress = bmcAddressOf(inv)
	a.answers = countAnswers(inv)
	a.node.setReport(wire.ReportRequest{
		BootID: a.cfg.BootID, MAC: a.cfg.MAC, BootMAC: a.cfg.BootMAC, IP: a.cfg.IP, Version: a.cfg.Version, Inventory: inv,
		Claim: a.cfg.Claim, ClockOff: a.cfg.ClockOff,
	})
	for {
		resp, err := a.node.report(ctx)
		if err == nil {
			a.id = resp.MachineID
			if resp.Time != 0 && a.cfg.SetTime != nil {
				a.cfg.SetTime(time.Unix(resp.Time, 0))
			}
			a.readings.wake()
			a.con.Printf("reported to %s as machine %s", a.node.base(), resp.MachineID)
			if a.cfg.Reported != nil {
				a.cfg.Reported(a.id)
			}
			return nil
		}
		var untrusted *Untrusted
		switch {
		case errors.As(err, &untrusted):
			return err
		case errors.Is(err, errSession):
			return fmt.Errorf("%w: %w", ErrClaim, err)
		}
		if err := a.backOff(ctx, err); err != nil {
			return err
		}
	}
}

// ErrClaim means that the agent may not start or continue a session. The machine has to reboot to
// get a new claim code.
var ErrClaim = errors.New("the node rejected this boot")

// lookAgain reports again when the machine has changed while it waited: a disk
// that came up late, a card that was plugged in, a BMC that got its address.
func (a *Agent) lookAgain(ctx context.Context) error {
	inv := a.cfg.Collect()
	a.readings.saw(inv)
	if address := bmcAddressOf(inv); address != "" && address != a.bmcAddress {
		a.con.Printf("the BMC address changed; sending the inventory again")
		return a.report(ctx)
	}
	isUnchanged := quirks.Fingerprint(&inv) == a.fingerprint
	if countAnswers(inv) > a.answers && isUnchanged {
		a.con.Printf("a slow disk reported its erase capabilities; sending the inventory again")
		return a.report(ctx)
	}
	if isUnchanged {
		return nil
	}
	a.con.Printf("the hardware changed (now %d disks, %d NICs); sending the inventory again", len(inv.Disks), len(quirks.NICs(&inv)))
	return a.report(ctx)
}

// countAnswers grows when a disk answers late how it can be erased, or what it hides.
func countAnswers(inv wire.Inventory) (n int) {
	for _, h := range inv.Hidden {
		if h.Unanswered() {
			n--
		}
	}
	for _, d := range inv.Disks {
		if d.Erasing != nil {
			n++
		}
	}
	return n
}

// backOff logs a refused request and pauses. It fails only when ctx has ended.
func (a *Agent) backOff(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	a.con.Printf("%v; retrying in %s", err, refusedPause)
	return a.cfg.Sleep(ctx, refusedPause)
}

// refusedPause follows a refusal, which an immediate retry would not fix.
const refusedPause = 5 * time.Second

// waiting shows what the agent is waiting for, once for each reason the node gives.
func (a *Agent) waiting(reason string) {
	reason = cmp.Or(reason, "no install is approved for this machine; approve one at "+a.node.base())
	if reason != a.reason {
		a.reason = reason
		a.con.Printf("waiting: %s", reason)
	}
}
