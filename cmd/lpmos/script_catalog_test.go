package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/lpmos/lpmos/appliance/lab/netns"
	"github.com/lpmos/lpmos/appliance/lab/sim"
	"github.com/lpmos/lpmos/images/catalog/catalogtest"
	"github.com/lpmos/lpmos/netboot/pxeclient"
)

// publisherKey finds a script's publisher among the values of its environment.
type publisherKey struct{}

// scriptPublisher is the publisher of a script, once it runs.
type scriptPublisher struct{ *catalogtest.Publisher }

// publisherCommand stands in for the publishers of the catalogue.
//
//	publisher start FILE         serve FILE as every image at https://127.0.0.1:8443, and write catalog.yaml
//	publisher put HOST/PATH FILE serve a file there
//	publisher forge HOST/PATH    serve there a signature, by the right key, of something else
//	publisher requests N         it has had this many
func publisherCommand(ts *testscript.TestScript, _ bool, args []string) {
	p := ts.Value(publisherKey{}).(*scriptPublisher)
	switch args[0] {
	case "start":
		disk := []byte(ts.ReadFile(args[1]))
		p.Publisher = catalogtest.New(catalogtest.NewKey(0), func(string) []byte { return disk })
		ts.Check(os.WriteFile(ts.MkAbs("catalog.yaml"), p.Catalog(), 0o600))
		makeCertificate(ts, false, []string{"publisher", "127.0.0.1"})
		ts.Setenv("SSL_CERT_FILE", ts.MkAbs("publisher.pem"))
		certificate, err := tls.LoadX509KeyPair(ts.MkAbs("publisher.pem"), ts.MkAbs("publisher.key"))
		ts.Check(err)
		l, err := net.Listen("tcp", "127.0.0.1:8443")
		ts.Check(err)
		server := &http.Server{Handler: p, TLSConfig: &tls.Config{Certificates: []tls.Certificate{certificate}}}
		go func() { _ = server.ServeTLS(l, "", "") }() // it ends when it is closed
		ts.Defer(func() { _ = server.Close() })
	case "put":
		p.Put(args[1], []byte(ts.ReadFile(args[2])))
	case "forge":
		p.Put(args[1], p.Key.Sign([]byte("something else")))
	case "requests":
		if got := strconv.Itoa(p.Requests()); got != args[1] {
			ts.Fatalf("the publisher has had %s requests", got)
		}
	default:
		ts.Fatalf("publisher has no command %q", args[0])
	}
}

// simulateCommand is "simulate [DISKS]": it makes the interface rack0, 10.77.0.1/24, with a simulated machine at
// the far end, which boots as soon as a node serves it.
func simulateCommand(ts *testscript.TestScript, _ bool, args []string) {
	disks, plant := "1", ""
	if len(args) > 0 {
		disks = args[0]
	}
	if len(args) > 1 {
		plant = "0=" + args[1]
	}
	ns := linkRack(ts)
	machine, gone := exec.Command("agent", "simulate", ts.MkAbs("disks"), disks, plant), make(chan struct{})
	machine.Stderr = os.Stderr
	ts.Check(netns.Start(ns, machine, func(error) { close(gone) }))
	ts.Defer(func() {
		_ = machine.Process.Kill() // fails if it has ended
		<-gone
	})
}

// simulateMachine is "agent simulate DIR DISKS PLANT". Without a plant, the machine stops when it has been
// installed and has come up. The file power-cycle makes it boot again.
func simulateMachine(dir, diskList, plant string) error {
	disks, err := sim.ParseDisks(diskList)
	if err != nil {
		return err
	}
	plants, err := sim.ParsePlants(strings.Fields(plant), 1)
	if err != nil {
		return err
	}
	for {
		_, err = sim.Run(context.Background(), sim.Options{Device: "eth0", Dir: dir, Disks: disks, Plants: plants, Machines: 1, Install: 1, Servers: 1,
			Shapes: []pxeclient.Shape{pxeclient.BIOS}, Short: 1 << 16})
		if err != nil {
			return err
		}
		pollUntil(func() bool { return os.Remove(filepath.Join(filepath.Dir(dir), "power-cycle")) == nil })
	}
}

// linkRack creates the interface rack0, and returns the network namespace at its other end.
func linkRack(ts *testscript.TestScript) *os.File {
	ns, err := netns.New()
	ts.Check(err)
	ts.Defer(func() { _ = ns.Close() })
	ip := func(commands ...string) error {
		cmd := exec.Command("ip", "-batch", "-")
		cmd.Stdin, cmd.ExtraFiles = strings.NewReader(strings.Join(commands, "\n")), []*os.File{ns}
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("ip: %w: %s", err, out)
		}
		return nil
	}
	ts.Check(ip("link add rack0 type veth peer name eth0 netns /proc/self/fd/3", "addr add 10.77.0.1/24 dev rack0", "link set rack0 up"))
	ts.Check(netns.Do(ns, func() error { return ip("link set lo up", "addr add 10.77.0.2/24 dev eth0", "link set eth0 up") }))
	return ns
}
