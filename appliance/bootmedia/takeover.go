package bootmedia

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/agents"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/images/initramfs"
)

// KexecRoute is that of ServeKexec.
const KexecRoute = "GET " + wire.KexecPath + "{arch}/{file}"

// ServeKexec gives a running system the boot image, which is no secret.
func (s *Service) ServeKexec(w http.ResponseWriter, r *http.Request) {
	if r.PathValue("file") == "drivers" {
		s.serveDrivers(w, r)
		return
	}
	files, _ := s.Files(r.PathValue("arch"))
	file := map[string]*io.SectionReader{"kernel": files.Kernel, "initrd": files.Initrd}[r.PathValue("file")]
	if file == nil {
		http.NotFound(w, r)
		return
	}
	http.ServeContent(w, r, "", time.Time{}, file)
}

// serveDrivers reads the initramfs itself, so that the list is also right for a boot image with added modules.
func (s *Service) serveDrivers(w http.ResponseWriter, r *http.Request) {
	arch := r.PathValue("arch")
	files, found := s.Files(arch)
	if !found {
		http.NotFound(w, r)
		return
	}
	read, _ := s.drivers.LoadOrStore(arch, sync.OnceValues(func() (wire.BootDrivers, error) { return initramfs.ReadDrivers(files.Initrd) }))
	drivers, err := read.(func() (wire.BootDrivers, error))()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(drivers) // the agent notices a cut connection
}

// Agent returns the program of the boot image. So a running system is read by the very code that will compare
// the machine with its plan.
func (s *Service) Agent(arch string) ([]byte, error) {
	files, err := s.files(arch)
	if err != nil {
		return nil, err
	}
	return initramfs.ReadFile(files.Initrd, "init")
}

// Directions tell that program where the nodes are.
func (s *Service) Directions(relay bool) (wire.TakeoverRequest, error) {
	if relay {
		return wire.TakeoverRequest{Nodes: []string{wire.RelayNode}, Pin: s.Pin, Time: time.Now().Unix(), Relay: true}, nil
	}
	nodes, err := s.nodesFor(netip.Addr{})
	return wire.TakeoverRequest{Nodes: nodes, Pin: s.Pin, Time: time.Now().Unix()}, err
}

// Survey records what it has found, which is trusted no more than a report. relay is as in wire.Host.
func (s *Service) Survey(ctx context.Context, b fleet.SurveyMachine, relay string) (*fleet.Machine, error) {
	b.Inventory = agents.CleanInventory(b.Inventory)
	if b.Inventory.Host != nil {
		b.Inventory.Host.Relay = relay
	}
	b.Hostname = ownHostname(b.Hostname, b.Inventory)
	result, err := s.Cluster.Propose(ctx, b)
	if err != nil {
		return nil, err
	}
	m := result.(*fleet.Machine)
	if m.ID == b.NewID && b.Name == "" {
		return m, s.keepDomain(ctx, m, b.Hostname)
	}
	return m, nil
}
