package power

import (
	"cmp"
	"context"
	"encoding/base64"
	"io"
	"net/netip"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	purpose       = "bmc"
	lookupTimeout = 8 * time.Second
)

// Seal encrypts a password for the log.
func (c *Controller) Seal(password string) people.Secret {
	return people.Secret(base64.StdEncoding.EncodeToString(c.Secret.Seal(purpose, []byte(password))))
}

// CheckAddress says why text is not a BMC's address.
func (*Controller) CheckAddress(text string) error {
	_, err := bmc.ParseAddress(text)
	return err
}

// HostOf returns the name or IP address that is dialled for an address, or "".
func (*Controller) HostOf(address string) string {
	a, _ := bmc.ParseStoredAddress(address) // nothing is dialled for a wrong one
	return a.Host
}

// DriverOf tells the API what it has to know about the driver that an address chooses.
func (*Controller) DriverOf(address string) types.PowerDriver {
	m := bmc.MethodOf(address)
	d := types.PowerDriver{Name: m.Name, Off: m.Can.Off, Light: m.Can.Light, Console: m.Can.Console}
	if !m.Sessions { // a BMC shows its driver once it has answered
		d.Driver = m.Driver
	}
	return d
}

const busyPause = 10 * time.Second

// Read polls a machine's BMC now, and again while it is busy. It records and returns the power state, which is ""
// after an error.
func (c *Controller) Read(ctx context.Context, m *fleet.Machine) string {
	j := &job{Controller: c, m: m}
	for bmc.KindOf(j.look(ctx)) == bmc.KindBusy { // look records any other error
		if plain.Sleep(ctx, busyPause) != nil {
			return ""
		}
	}
	return j.reading.State
}

// Console opens a machine's serial console, with the checks that apply to its power. It works on any node.
func (c *Controller) Console(ctx context.Context, machineID string) (io.ReadWriteCloser, error) {
	j := &job{Controller: c}
	c.Cluster.View(func(s *fleet.State) { j.m = s.Machine(machineID) })
	if j.m == nil || !j.m.HasBMC() {
		return nil, &bmc.Error{Kind: fleet.ProblemSetup, Text: "the machine has no BMC", Hint: "An admin can configure a BMC with lpmos machine bmc"}
	}
	if p := j.m.Power; p.State == "" || p.Problem != nil { // not known to be this machine's BMC
		if err := j.look(ctx); err != nil {
			return nil, j.nameNode(err)
		}
	}
	t, err := j.target(ctx)
	if err != nil {
		return nil, j.nameNode(err)
	}
	if stored, ok := c.refusals.Load(machineID); ok {
		if last := stored.(refusal); last.seq == j.m.Power.Seq && last.network == j.network {
			return nil, last.err
		}
	}
	check := func(d bmc.Driver) error { // the address may have passed on since the last poll
		j.cards, j.askedCards = nil, false
		_, err := j.identify(ctx, d)
		return err
	}
	t.IsStale = c.isStale
	var console io.ReadWriteCloser
	err = j.tryNodes(ctx, t, func(t bmc.Target) (err error) {
		console, err = bmc.OpenConsole(ctx, t, check)
		return err
	})
	if bmc.KindOf(err) == fleet.ProblemIdentity {
		j.reading.State = ""
		j.record(ctx, err)
	}
	if bmc.KindOf(err) != bmc.KindPassword {
		return console, j.nameNode(err)
	}
	c.refusals.Store(machineID, refusal{j.m.Power.Seq, j.network, err})
	// An account that may not use IPMI can still be good for Redfish.
	if t.Protocol == bmc.IPMI {
		j.record(ctx, err)
	}
	return nil, err
}

// refusal is a console's refused login. It stands until the next power request or new settings, or
// else a few reloads of the page would lock the account.
type refusal struct {
	seq     uint64
	network *fleet.BMCNetwork
	err     error
}

// target is the only source of addresses to dial. A name is resolved here, once, so that the address
// that was checked is the one that is used.
func (j *job) target(ctx context.Context) (t bmc.Target, err error) {
	m := j.m
	if p := m.Power.Problem; p.Is(fleet.ProblemPassword) { // BMCs lock accounts
		return t, &bmc.Error{Kind: bmc.KindPassword, Text: p.Text, Hint: p.Hint}
	}
	setup := func(text, hint string) error { return &bmc.Error{Kind: fleet.ProblemSetup, Text: text, Hint: hint} }
	a, err := bmc.ParseStoredAddress(m.BMC)
	if err != nil {
		return t, setup("the BMC address is invalid", "An admin can correct the address: lpmos machine bmc "+m.Name+" ADDRESS")
	}
	addrs, err := j.resolve(ctx, a.Host)
	if err != nil {
		return t, &bmc.Error{Kind: bmc.KindUnreachable, Text: "cannot resolve the BMC hostname", Hint: "Check the hostname and the DNS settings on the nodes, or use the BMC's IP address."}
	}
	j.network = nil
	j.Cluster.View(func(s *fleet.State) {
		for i := 0; i < len(addrs) && j.network == nil; i++ {
			j.addr = addrs[i].Unmap()
			j.network = s.BMCNetworkOf(j.addr)
		}
	})
	if j.network == nil {
		return t, setup("the BMC address is not in an allowed BMC network", "An admin can allow the network: lpmos bmc-network add NETWORK")
	}
	setAccount := "An admin can set credentials for the BMC network, or for this BMC: lpmos machine bmc " + m.Name + j.userFlag() + " --password-file FILE"
	user, stored := cmp.Or(m.BMCUser, j.network.User), cmp.Or(m.Power.Password, j.network.Password)
	switch needsUser := j.method().Sessions; {
	case !needsUser && stored == "":
		return t, setup("the "+j.method().Name+" secret must be set as the BMC password", "An admin can set the secret: lpmos machine bmc "+m.Name+" --password-file FILE")
	case needsUser && (user == "" || stored == ""):
		return t, setup("a BMC username and password are required", setAccount)
	}
	sealed, _ := base64.StdEncoding.DecodeString(string(stored)) // Open notices any damage
	password, err := j.Secret.Open(purpose, sealed)
	if err != nil {
		return t, setup("the BMC credentials were encrypted with a cluster secret that is no longer available", setAccount)
	}
	return bmc.Target{Protocol: cmp.Or(a.Protocol, m.Power.Protocol), Addr: j.addr, Port: a.Port, User: user, Password: string(password),
		Pin: m.Power.Pin, System: a.System, UUID: m.IDs.UUID, Serial: m.IDs.Serial, MACs: m.IDs.MACs,
		SharedIDs: m.Shared, UniqueSerial: wasFoundBySerial(m),
		Host: a.Host, Path: a.Path, MachineID: m.ID, MachineName: m.Name}, nil
}

// userFlag is for hints that say how to set a password.
func (j *job) userFlag() string {
	if j.method().Sessions {
		return " --user USER"
	}
	return ""
}

// resolve asks the DNS of the machine's site first. This node's DNS may still be the only one that knows the name.
func (j *job) resolve(ctx context.Context, host string) ([]netip.Addr, error) {
	if addr, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{addr}, nil
	}
	if addrs := j.resolveAtSite(ctx); len(addrs) > 0 {
		return addrs, nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	return j.lookup(ctx, "ip", host)
}
