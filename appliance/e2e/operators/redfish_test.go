package operators

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/power/bios"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/appliance/power/raid"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
)

// redfishBMC joins a host to a simulated BMC, which the real Redfish driver reaches without a socket. The simulator
// calls back into the host, so it is only used under world.mu.
type redfishBMC struct {
	volumeLedger
	storageHealth

	h       *host
	sim     *bmcsim.BMC
	vendor  string
	latency time.Duration // of a request, at least

	jobFault     string   // one of raidFaults or biosFaults, or ""
	activeFaults []string // as the simulator has them

	isPoweringOn bool          // the simulator is calling PowerOn, and has begun the POST itself
	postTime     time.Duration // of the latest POST, with its jobs
	volumes      []bmcsim.Volume
	volumeDisks  map[string]*disk // by WWN
}

// simulatorFaults has the faults of a host's BMC that neither RoundTrip nor the firmware plays.
var simulatorFaults = map[fault]string{refusesPassword: "wrong-password", refusesPowerOn: "no-power", losesOverride: "ignores-override"}

// addRedfish gives the host a speed, a BMC and a RAID controller with two small and two large drives.
func (h *host) addRedfish(volumes ...bmcsim.Volume) {
	h.slowness = pick(h.world, []float64{0.4, 1, 1, 2})
	h.shutdownTime = h.atOwnSpeed(h.shutdownTime / 2)
	r := &redfishBMC{h: h, volumeDisks: map[string]*disk{}}
	r.vendor = pick(h.world, []string{bmcsim.Dell, bmcsim.Dell, bmcsim.Dell, bmcsim.HPE, bmcsim.Lenovo})
	r.latency = h.atOwnSpeed(40 * time.Millisecond)
	for _, gigabytes := range []uint64{200, 200, 1920, 1920} {
		r.drives = append(r.drives, bmcsim.Drive{Serial: h.newID("DRIVE"), Bytes: gigabytes * 1e9})
	}
	controller := &bmcsim.RAID{Drives: r.drives, Volumes: volumes, Onboard: true, OnChange: r.volumesChanged,
		Staged: r.vendor == bmcsim.Dell && h.chance(50), JobTime: h.atOwnSpeed(20 * time.Second)}
	r.sim = bmcsim.New(bmcsim.Config{Host: r, User: "admin", Password: "secret", UUID: h.uuid, Serial: h.serial,
		MACs: []string{h.mac}, UEFI: true, Vendor: r.vendor, RAID: controller, POSTTime: h.atOwnSpeed(15 * time.Second),
		OnPOST: func(_ bool, delay time.Duration) { r.postTime = delay }})
	h.redfish = r
	r.attachVolumes()
}

// simulator returns the simulated BMC with the faults that it has now.
func (r *redfishBMC) simulator() *bmcsim.BMC {
	wanted := slices.DeleteFunc([]string{simulatorFaults[r.h.fault], r.jobFault}, func(name string) bool { return name == "" })
	if slices.Equal(wanted, r.activeFaults) {
		return r.sim
	}
	r.activeFaults = wanted
	if err := r.sim.SetFaults(wanted...); err != nil {
		r.h.fail("set the faults of %s: %v", r.h.name, err)
	}
	return r.sim
}

func (r *redfishBMC) IsOn() bool { return r.h.stage != off }

func (r *redfishBMC) PowerOn(netboot bool) error {
	h := r.h
	h.say("LPMOS tells the BMC of %s: %s", h.name, bmc.On)
	h.judgePowerOn()
	h.poweredOn()
	h.override = netboot
	r.isPoweringOn = true
	h.start()
	r.isPoweringOn = false
	return nil
}

func (r *redfishBMC) PowerOff() error    { return r.switchOff(bmc.Off) }
func (r *redfishBMC) PressButton() error { return r.switchOff(bmc.SoftOff) }

func (r *redfishBMC) switchOff(action bmc.Action) error {
	r.h.say("LPMOS tells the BMC of %s: %s", r.h.name, action)
	r.h.switchOff(action)
	return nil
}

func (*redfishBMC) Serial() (io.ReadWriteCloser, error) { return nil, errors.ErrUnsupported }

// beginPOST is part of every start of the host, and returns how long the firmware is busy.
func (r *redfishBMC) beginPOST() time.Duration {
	if !r.isPoweringOn {
		r.h.override = r.simulator().BootByItself()
	}
	r.attachVolumes()
	return r.postTime
}

// attachVolumes makes the controller's volumes the host's disks. As in the lab, that takes a boot.
func (r *redfishBMC) attachVolumes() {
	h := r.h
	var present []*disk
	for _, v := range r.volumes {
		if r.volumeDisks[v.WWN] == nil {
			r.volumeDisks[v.WWN] = &disk{serial: v.WWN, sizeBytes: v.Bytes, isVolume: true, dataSeen: map[*host]bool{}}
			h.allDisks = append(h.allDisks, r.volumeDisks[v.WWN])
		}
		if r.controller != bmcsim.ControllerMissing {
			present = append(present, r.volumeDisks[v.WWN])
		}
	}
	for _, d := range slices.Clone(h.disks) {
		if d.isVolume && !slices.Contains(present, d) {
			h.takeOut(d)
		}
	}
	for _, d := range present {
		if !slices.Contains(h.disks, d) {
			h.putIn(d)
		}
	}
}

// openRedfish opens a session of the real driver with whichever BMC has the address.
func (w *world) openRedfish(ctx context.Context, t bmc.Target) (bmc.Driver, error) {
	t.Protocol = bmc.Redfish // there is no IPMI to fall back to
	t.InProcess = roundTripper(timeOut)
	for _, h := range w.hosts {
		if h.bmcAddress == t.Addr.String() {
			t.InProcess = h.redfish
		}
	}
	return bmc.Open(ctx, t)
}

// timeOut is an address at which nothing answers.
func timeOut(request *http.Request) (*http.Response, error) {
	if err := plain.Sleep(request.Context(), 8*time.Second); err != nil {
		return nil, err
	}
	return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.ErrDeadlineExceeded}
}

// RoundTrip carries a request out at once, and answers a moment later.
func (r *redfishBMC) RoundTrip(request *http.Request) (*http.Response, error) {
	if err := request.Context().Err(); err != nil {
		return nil, err
	}
	r.h.mu.Lock()
	if r.h.fault == silent {
		r.h.mu.Unlock()
		return timeOut(request)
	}
	if trace := httptrace.ContextClientTrace(request.Context()); trace != nil && trace.GotConn != nil {
		trace.GotConn(httptrace.GotConnInfo{}) // so the driver knows that the request may have arrived
	}
	var response *http.Response
	var err error
	r.judgeRequest(request, func() { response, err = r.serve(request) })
	delay := r.h.between(r.latency, 3*r.latency)
	r.h.mu.Unlock()
	if cancelled := plain.Sleep(request.Context(), delay); cancelled != nil {
		return nil, cancelled
	}
	return response, err
}

func isReset(request *http.Request) bool { return strings.HasSuffix(request.URL.Path, ".Reset") }

func (r *redfishBMC) serve(request *http.Request) (response *http.Response, err error) {
	defer func() {
		switch fault := recover(); fault {
		case nil:
		case http.ErrAbortHandler:
			err = io.ErrUnexpectedEOF
		default:
			panic(fault)
		}
	}()
	if request.Body == nil { // a server's requests always have one
		request = request.WithContext(request.Context())
		request.Body = http.NoBody
	}
	recorder := httptest.NewRecorder()
	r.simulator().ServeHTTP(recorder, request)
	if r.h.fault == losesAnswers && isReset(request) {
		return nil, io.ErrUnexpectedEOF
	}
	return recorder.Result(), nil
}

// connectBMCs gives the API the real BIOS and RAID services, on the power controller of the current leader.
func (s *site) connectBMCs(cfg *api.Config) {
	cfg.BIOS = &bios.Service{Cluster: s, Pause: 2 * time.Second, NewID: cfg.NewID,
		Connect: func(ctx context.Context, m *fleet.Machine, use func(bmc.BIOSEditor, fleet.PowerReading) error) error {
			return s.world.controller.Load().WithBIOS(ctx, m, use)
		}}
	cfg.RAIDPlanner = raid.Reviewer{View: s.View,
		Connect: func(ctx context.Context, m *fleet.Machine, use func(bmc.Driver, fleet.PowerReading) error) error {
			return s.world.controller.Load().WithSession(ctx, m, use)
		}}
	cfg.ReadStorage = func(ctx context.Context, m *fleet.Machine) error {
		return s.world.controller.Load().ReadStorage(ctx, m)
	}
}

func (s *site) Now() time.Time { return s.now() }

// needsBMC reports whether the API waits for a BMC before it answers the request.
func needsBMC(request *http.Request) bool {
	return strings.HasPrefix(request.URL.Path, "/api/v1/raid-") || strings.HasSuffix(request.URL.Path, "/bios")
}

func (r *redfishBMC) String() string {
	return fmt.Sprintf("%s has a BMC by %s, and takes %g times the usual time", r.h.name, r.vendor, r.h.slowness)
}
