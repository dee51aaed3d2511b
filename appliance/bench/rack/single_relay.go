package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/tunnel"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/lab/netns"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	relayMbit = 100
	relayPort = 22
)

// relayed compares installs through the tunnel with a plain download, over a WAN. This process plays the CLI.
func (s *single) relayed(ctx context.Context) error {
	fmt.Printf("\nOne machine through a relay, at %d Mbit/s with a round trip of %v; medians of three\n", relayMbit, s.roundTrip)
	if err := connectByWAN(s.rack.servers[0], s.rack.machines[0], relayMbit, s.roundTrip); err != nil {
		return err
	}
	var downloads, installs, cpu []float64
	for range 3 {
		install, err := s.installRelayed(ctx)
		if err != nil {
			return err
		}
		download, err := s.pipeline(ctx, curl("-o", os.DevNull, s.url+packedName))
		if err != nil {
			return err
		}
		downloads, installs = append(downloads, download.seconds), append(installs, install.seconds)
		cpu = append(cpu, install.cpu)
	}
	show := func(what string, seconds []float64) {
		fmt.Printf("  %-38s %.2f s (%.2f to %.2f): %.1f Mbit/s of image data\n",
			what, median(seconds), slices.Min(seconds), slices.Max(seconds), 8*megabytes(len(s.packed))/median(seconds))
	}
	show("curl to /dev/null", downloads)
	show("lpmos, from installing to completed", installs)
	fmt.Printf("  %.3f × the wire's speed, with %.2f s of the agent's CPU time\n", median(downloads)/median(installs), median(cpu))
	return nil
}

func (s *single) installRelayed(ctx context.Context) (cost, error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	h := s.rack.machines[0]
	a := &agentProcess{spec: machineSpec{Name: h.name, MAC: h.mac, IP: h.ip, Image: s.image, Disk: s.disk, Profile: s.profile}}
	in := &installs{node: s.node, agents: []*agentProcess{a}, overSSH: true}
	machineID, err := s.survey(ctx, a.spec)
	if err != nil {
		return cost{}, err
	}
	args, key, err := in.startTakeover(ctx)
	if err != nil {
		return cost{}, err
	}
	a.spec.Cmdline = fmt.Sprintf("%s=%d %s", wire.RelayPortArg, relayPort, args)
	if err := a.startOn(h); err != nil {
		return cost{}, err
	}
	var conn net.Conn
	dial := func() (err error) {
		conn, err = net.Dial("tcp4", net.JoinHostPort(h.ip, fmt.Sprint(relayPort)))
		return err
	}
	if err := a.await(ctx, func() error { return netns.Do(s.node.host.ns, dial) }); err != nil {
		return cost{}, err
	}
	relay, err := tunnel.Connect(ctx, conn, key)
	if err != nil {
		return cost{}, err
	}
	go func() {
		err := relay.Serve(ctx, func(ctx context.Context) (io.ReadWriteCloser, error) {
			return s.node.api.RelayStream(ctx, machineID)
		})
		// The tunnel also ends when the machine exits after its work. Otherwise the agent would wait for ever.
		_ = pause(ctx, 5*time.Second)
		stop(err)
	}()
	if err := in.finish(ctx, upTo(1)); err != nil {
		return cost{}, cmp.Or(context.Cause(ctx), err)
	}
	return cost{a.task.FinishedAt.Sub(a.task.StartedAt).Seconds(), a.report.CPU.Seconds(), a.details()}, nil
}

// survey registers a new machine with an empty disk, as lpmos install --ssh --relay would.
func (s *single) survey(ctx context.Context, spec machineSpec) (machineID string, err error) {
	if err := cmp.Or(s.erase(), s.node.declare(ctx, nil)); err != nil {
		return "", err
	}
	m, err := newMachine(plain.JSON(spec))
	if err != nil {
		return "", err
	}
	m.uplink = &wire.Uplink{Cards: []string{spec.MAC}}
	answer := wire.TakeoverAnswer{Hostname: spec.Name, IP: spec.IP, Node: wire.RelayNode, Inventory: m.collect()}
	answer.Inventory.Host = &wire.Host{}
	known, err := s.node.api.Survey(ctx, types.Survey{Answer: []byte(plain.JSON(answer)), Relay: spec.IP})
	return known.ID, err
}

// startTakeover approves the only machine, and returns its kernel command line and relay key.
func (in *installs) startTakeover(ctx context.Context) (args, key string, err error) {
	if _, err := in.start(ctx, upTo(1)); err != nil {
		return "", "", err
	}
	tasks, err := in.node.api.Tasks(ctx, client.TaskFilter{})
	if err != nil {
		return "", "", err
	}
	step, err := in.node.api.StartTakeover(ctx, tasks[0].ID, types.TakeoverAsk{})
	if err != nil {
		return "", "", err
	}
	var request wire.TakeoverRequest
	if err := json.Unmarshal(step.Request, &request); err != nil {
		return "", "", fmt.Errorf("the takeover does not start (%s): %w", step.Waits, err)
	}
	return request.Start.Args, step.Key, nil
}
