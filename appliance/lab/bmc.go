package lab

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
)

// The rack's BMCs share a network and an account. Neither is reachable from outside the rack.
const (
	BMCNetwork  = "10.79.0.0/16"
	BMCUser     = "admin"
	BMCPassword = "virtual-rack"
)

// bmcUplink is the card behind which nodes find the BMCs of QEMU machines.
const bmcUplink = "10.77.0.254/24"

func bmcSocketPath(dir string, site Site) string { return filepath.Join(dir, site.file("bmc")+".sock") }

// BMCState is a BMC, and what it has done to its machine.
type BMCState struct {
	Machine   string   `json:"machine"`
	MAC       string   `json:"mac"`     // the machine's
	Address   string   `json:"address"` // for a node; it names one protocol, though the BMC speaks both
	Faults    []string `json:"faults,omitempty"`
	Power     bool     `json:"power"`
	PowerOns  int      `json:"power_ons"`
	PowerOffs int      `json:"power_offs"`
	Shutdowns int      `json:"shutdowns"` // presses of the power button
	Logins    int      `json:"logins"`    // attempts, with any password

	MediumBoots int  `json:"medium_boots,omitempty"` // those of PowerOns that were from virtual media
	Inserted    bool `json:"inserted,omitempty"`
	Inserts     int  `json:"inserts,omitempty"`

	Storage bmcsim.StorageState `json:"storage,omitzero"`
}

// BMCs serves the BMCs of one site. They have a control socket of their own because they run where
// their machines do: in the rack's process, or in that of a simulated fleet.
type BMCs struct {
	site    Site
	control *http.Server
	inside  func(func() error) error // runs a function in their network namespace

	mu  sync.Mutex
	all []*controller
}

// OpenBMCs gives the calling thread's network namespace all addresses of a site's BMC network, and opens
// the control socket in the rack's directory.
func OpenBMCs(dir string, site Site) (*BMCs, error) {
	if err := ip([]string{"route add local " + site.BMCNetwork() + " dev lo"}); err != nil {
		return nil, err
	}
	l, err := listenSocket(bmcSocketPath(dir, site))
	if err != nil {
		return nil, err
	}
	b := &BMCs{site: site, inside: func(f func() error) error { return f() }}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /bmcs", func(w http.ResponseWriter, _ *http.Request) { reply(w, b.states(), nil) })
	mux.HandleFunc("GET /bmcs/{machine}", b.serveOne)
	mux.HandleFunc("PUT /bmcs/{machine}/faults", b.serveOne)
	mux.HandleFunc("POST /bmcs/{machine}/swap/{other}", b.serveSwap)
	b.control = &http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second}
	go b.control.Serve(l)
	return b, nil
}

// Close removes the control socket.
func (b *BMCs) Close() error { return b.control.Close() }

func (s Site) bmcAddress(number int) netip.Addr {
	if number >= s.FirstMachine() { // QEMU machines are numbered across all sites
		number -= s.FirstMachine()
	}
	network := netip.MustParsePrefix(s.BMCNetwork()).Addr().As4()
	return netip.AddrFrom4([4]byte{network[0], network[1], byte((number + 1) >> 8), byte(number + 1)})
}

// BMCNetworksOf returns the parts of the BMC network, which is too large to scan, that have these machines' BMCs.
func (s Site) BMCNetworksOf(first, count int) (networks []netip.Prefix) {
	for i := range count {
		networks = append(networks, netip.PrefixFrom(s.bmcAddress(first+i), 24).Masked())
	}
	return slices.Compact(networks)
}

// Add serves the BMC of the machine with this number, counted from 0, until ctx ends.
func (b *BMCs) Add(ctx context.Context, number int, name, mac string, config bmcsim.Config) error {
	addr := b.site.bmcAddress(number)
	scheme := []string{"ipmi://", "redfish://"}[number%2]
	if config.IPMIOff || config.RAID != nil {
		scheme = "redfish://"
	}
	c := &controller{Host: config.Host, state: BMCState{Machine: name, MAC: mac, Address: scheme + addr.String()}}
	c.keys = []string{name, mac, strings.ToLower(config.Serial)}
	config.Host = c
	config.User = cmp.Or(config.User, BMCUser)
	config.Password = cmp.Or(config.Password, BMCPassword)
	c.deliveryRow = []string{config.Serial, config.BMCMAC, addr.String(), config.User, config.Password}
	if boot := config.BootMedium; boot != nil {
		config.BootMedium = func(disc *io.SectionReader) error {
			c.count(&c.state.PowerOns)
			c.count(&c.state.MediumBoots)
			return boot(disc)
		}
	}
	c.bmc = bmcsim.New(config)
	c.life = ctx
	if err := c.serveAt(addr); err != nil {
		return fmt.Errorf("BMC of %s: %w", name, err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.all = append(b.all, c)
	return nil
}

func (b *BMCs) list() []*controller {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.all
}

func (b *BMCs) states() (states []BMCState) {
	for _, c := range b.list() {
		states = append(states, c.snapshot())
	}
	return states
}

// serveOne shows a BMC, after setting its faults if asked to.
func (b *BMCs) serveOne(w http.ResponseWriter, req *http.Request) {
	c, err := b.find(req.PathValue("machine"))
	if err != nil {
		reply(w, nil, err)
		return
	}
	if req.Method == http.MethodPut {
		var faults []string
		err := json.NewDecoder(http.MaxBytesReader(w, req.Body, maxRequest)).Decode(&faults)
		if err == nil {
			err = c.setFaults(faults)
		}
		if err != nil {
			reply(w, nil, badRequest{err})
			return
		}
	}
	reply(w, c.snapshot(), nil)
}

func (b *BMCs) find(key string) (*controller, error) {
	all := b.list()
	i := slices.IndexFunc(all, func(c *controller) bool { return slices.Contains(c.keys, strings.ToLower(key)) })
	if i < 0 {
		return nil, badRequest{fmt.Errorf("machine %q not found; run lpmos lab bmc to list machines", key)}
	}
	return all[i], nil
}

// controller sits between a BMC and its machine, and counts the commands.
type controller struct {
	bmcsim.Host
	bmc  *bmcsim.BMC
	keys []string // name, MAC and serial; nodes name a new machine after its serial

	deliveryRow []string

	life   context.Context
	addr   netip.Addr
	unplug func()

	mu    sync.Mutex
	state BMCState
}

func (c *controller) PowerOn(netboot bool) error {
	c.count(&c.state.PowerOns)
	return c.Host.PowerOn(netboot)
}

func (c *controller) PowerOff() error {
	c.count(&c.state.PowerOffs)
	return c.Host.PowerOff()
}

func (c *controller) PressButton() error {
	c.count(&c.state.Shutdowns)
	return c.Host.PressButton()
}

func (c *controller) count(n *int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	*n++
}

func (c *controller) setFaults(faults []string) error {
	if err := c.bmc.SetFaults(faults...); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.state.Faults = faults
	return nil
}

func (c *controller) snapshot() BMCState {
	c.mu.Lock()
	state := c.state
	c.mu.Unlock()
	inside := c.bmc.State()
	state.Power, state.Logins, state.Inserted = c.IsOn(), inside.Logins, inside.Inserted
	state.Inserts = inside.Inserts
	state.Storage = c.bmc.Storage()
	return state
}
