package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The load generator acts as a relay, as in most large networks, so no server probes addresses first.
const (
	relayAddress = "10.103.255.2"
	relayNetwork = "10.100.0.0/14"
	relayFirst   = "10.100.1.0"
	relayLast    = "10.103.250.255"
	// relayLeases is the size of that range. A run that used it up would measure the range instead of the server.
	relayLeases = 1018 * 256
)

// The limits that a server must meet at a given rate.
const (
	dropsMost = 0.01
	waitMost  = 20 * time.Millisecond // p99, for both DISCOVER and REQUEST
)

// leaseRates are the rates to try.
var leaseRates = []int{100, 200, 300, 400, 600, 800, 1000, 1500, 2000, 2500, 3000, 3500, 4000, 4500, 5000, 6000, 7000, 8000, 9000, 10000, 12000, 14000, 16000, 18000, 20000, 24000, 28000, 32000}

// dhcpServers are the servers that keep their leases in dir. First is the rate each is
// tried at first.
func dhcpServers(dir string, o options) ([]server, error) {
	node, err := filepath.Abs(o.node)
	if err != nil {
		return nil, err
	}
	// Which of Kea's two modes is faster depends on the number of cores, so both are measured.
	keaSingle, err := keaServer("Kea-single", dir, false)
	if err != nil {
		return nil, err
	}
	keaThreaded, err := keaServer("Kea", dir, true)
	if err != nil {
		return nil, err
	}
	data := filepath.Join(dir, "data")
	all := []server{
		{name: "lpmos", first: 4000, command: []string{node, "up", "--data-dir", data, "--log-level", "warn", "--interface",
			serverDevice + ",mode=dhcp,no_probe=true,range=10.99.0.100-10.99.0.200,network=" + relayNetwork + ",range=" + relayFirst + "-" + relayLast}},
		keaSingle,
		keaThreaded,
		dhcpDnsmasq("dnsmasq", 200, "--dhcp-leasefile="+filepath.Join(data, "dnsmasq.leases")),
		// dnsmasq rewrites its whole lease file for every lease. This one keeps leases only in memory.
		dhcpDnsmasq("dnsmasq-ro", 1000, "--leasefile-ro"),
	}
	for i, pkg := range []string{"", "kea-dhcp4-server", "kea-dhcp4-server", "dnsmasq-base", "dnsmasq-base"} {
		if _, err := exec.LookPath(all[i].command[0]); err != nil {
			if pkg == "" {
				return nil, fmt.Errorf("%w: make build", err)
			}
			all[i].missing = "not installed: apt install " + pkg
		}
	}
	if _, err := exec.LookPath("perfdhcp"); err != nil {
		return nil, errors.New("perfdhcp is not installed: apt install kea-admin")
	}
	return o.chosen(all), nil
}

// keaServer configures Kea for throughput: no reservation lookups, lease file cleanup or logging, and a
// packet queue that absorbs bursts.
func keaServer(name, dir string, threaded bool) (server, error) {
	data := filepath.Join(dir, "data")
	path := filepath.Join(dir, name+".json")
	config := fmt.Appendf(nil, `{"Dhcp4": {"interfaces-config": {"interfaces": [%q], "dhcp-socket-type": "udp"},
		"multi-threading": {"enable-multi-threading": %t, "thread-pool-size": 0, "packet-queue-size": 256},
		"reservations-global": false, "reservations-in-subnet": false,
		"lease-database": {"type": "memfile", "persist": true, "name": %q, "lfc-interval": 0}, "valid-lifetime": 3600,
		"subnet4": [{"subnet": %q, "pools": [{"pool": "%s - %s"}]}],
		"loggers": [{"name": "kea-dhcp4", "output_options": [{"output": "/dev/null"}], "severity": "ERROR"}]}}`,
		serverDevice, threaded, filepath.Join(data, "kea.csv"), relayNetwork, relayFirst, relayLast)
	kea := server{name: name, first: 4000, command: []string{"kea-dhcp4", "-c", path},
		env: []string{"KEA_PIDFILE_DIR=" + data, "KEA_LOCKFILE_DIR=" + data}}
	return kea, os.WriteFile(path, config, 0o644)
}

// dhcpDnsmasq configures dnsmasq without ping checks or logging. Storage is its option for storing leases.
func dhcpDnsmasq(name string, first int, storage string) server {
	return server{name: name, first: first, command: []string{"dnsmasq", "--keep-in-foreground",
		"--conf-file=/dev/null", "--port=0", "--interface=" + serverDevice, "--bind-interfaces",
		"--dhcp-range=" + relayFirst + "," + relayLast + ",255.252.0.0,1h", "--dhcp-lease-max=100000", "--no-ping",
		"--user=root", "--pid-file", "--quiet-dhcp", "--dhcp-authoritative", "--log-facility=/dev/null", storage}}
}

// dhcpResult is one run of perfdhcp, and what is seen of the server meanwhile.
type dhcpResult struct {
	rate   int           // asked for
	sent   int           // DISCOVERs
	done   int           // ACKs
	drops  float64       // the worse of the two exchanges
	offer  time.Duration // p99 latency
	ack    time.Duration
	span   time.Duration
	cpu    time.Duration
	rss    int64
	others float64 // share of all CPUs used by unrelated processes
	disk   diskWaits
}

func (r dhcpResult) each() float64 { return float64(r.cpu.Microseconds()) / float64(max(1, r.done)) }

// fault says why the rate does not count, and is empty if it does. An offer needs only the processor,
// whereas an ACK of LPMOS also waits for the disk.
func (r dhcpResult) fault() string {
	switch {
	case float64(r.sent) < 0.97*float64(r.rate)*r.span.Seconds():
		return "perfdhcp fell behind"
	case r.drops >= dropsMost:
		return "drops"
	case r.offer >= waitMost:
		return "late offers"
	case r.ack >= waitMost:
		return "late ACKs"
	}
	return ""
}

// benchDHCP finds the highest lease rate that each server sustains without loss or delay.
func benchDHCP(w *testbed, o options) error {
	if err := w.behindRelay(); err != nil {
		return err
	}
	dir, err := o.workDir()
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	servers, err := dhcpServers(dir, o)
	if err != nil {
		return err
	}
	fmt.Printf("\nDHCP through a relay, a new machine each exchange, %v a run; kept up: < %.0f %% drops, 99 of 100 answers < %v\n", o.seconds, dropsMost*100, waitMost)
	fmt.Printf("Times are in ms. \"disk\" is a durable write in %s meanwhile, which each ACK of lpmos waits for and none of Kea.\n", o.dir)
	fmt.Printf("%-10s %8s %8s %8s %8s %8s %8s %8s %12s %8s %8s  %s\n",
		"server", "asked/s", "leases/s", "drops %", "p99 D-O", "p99 R-A", "p50 disk", "p99 disk", "CPU us/lease", "RSS MB", "others %", "not kept up")
	best, failed := map[string]dhcpResult{}, map[string]dhcpResult{}
	at := map[string]map[int]dhcpResult{}
	for _, s := range servers {
		at[s.name] = map[int]dhcpResult{}
		try := func(rate int) (bool, error) {
			var last dhcpResult
			for range 2 { // retry once, in case of outside load
				r, err := measureDHCP(w, s, dir, rate, o.seconds)
				if err != nil {
					return false, fmt.Errorf("%s: %w", s.name, err)
				}
				fmt.Printf("%-10s %8d %8.0f %8.2f %8.1f %8.1f %8.1f %8.1f %12.0f %8.1f %8.1f  %s\n", s.name, rate, float64(r.done)/r.span.Seconds(), r.drops*100,
					millis(r.offer), millis(r.ack), millis(r.disk.median), millis(r.disk.p99), r.each(), float64(r.rss)/1e6, r.others*100, r.fault())
				if r.fault() == "" {
					at[s.name][rate], best[s.name] = r, r
					return true, nil
				}
				last = r
			}
			failed[s.name] = last
			return false, nil
		}
		if o.rate != 0 {
			if _, err := try(o.rate); err != nil {
				return err
			}
			continue
		}
		if err := search(s.first, try); err != nil {
			return err
		}
	}
	fmt.Printf("\n%-10s %8s %8s  %s\n", "server", "leases/s", "lpmos x", "what ended it")
	for _, s := range servers {
		ratio := "-"
		if ours, theirs := best["lpmos"].rate, best[s.name].rate; ours > 0 && theirs > 0 {
			ratio = fmt.Sprintf("%.2f", float64(ours)/float64(theirs))
		}
		fmt.Printf("%-10s %8d %8s", s.name, best[s.name].rate, ratio)
		if r, ok := failed[s.name]; ok {
			fmt.Printf("  %s at %d/s: %.1f %% lost; p99 of offers %.1f ms, of ACKs %.1f ms, of the disk %.1f ms",
				r.fault(), r.rate, r.drops*100, millis(r.offer), millis(r.ack), millis(r.disk.p99))
		}
		fmt.Println()
	}
	for _, rate := range leaseRates {
		ours, ok := at["lpmos"][rate]
		if kea, both := at["Kea"][rate]; ok && both {
			fmt.Printf("at %d/s a lease costs lpmos %.0f us of a processor and Kea %.0f: x %.2f\n", rate, ours.each(), kea.each(), ours.each()/kea.each())
		}
	}
	return nil
}

// search finds the highest rate that passes, by bisection. It goes up by a few rates at a time, because
// a server that is far beyond its limit may answer nothing at all.
func search(first int, try func(rate int) (bool, error)) error {
	const stepsMost = 4
	passed, failed := -1, len(leaseRates)
	for i := slices.Index(leaseRates, first); failed-passed > 1; i = min((passed+failed)/2, passed+stepsMost) {
		good, err := try(leaseRates[i])
		if err != nil {
			return err
		}
		if good {
			passed = i
		} else {
			failed = i
		}
	}
	return nil
}

func millis(d time.Duration) float64 { return float64(d.Microseconds()) / 1e3 }

// behindRelay gives the load the address of a relay.
func (w *testbed) behindRelay() error {
	pid := strconv.Itoa(w.holder.Process.Pid)
	return runAll(
		"nsenter -t "+pid+" -n ip address replace "+relayAddress+"/14 dev c0",
		"ip route replace "+relayNetwork+" dev "+serverDevice)
}

// measureDHCP starts a server without leases, has perfdhcp ask it, and ends it.
func measureDHCP(w *testbed, s server, dir string, rate int, span time.Duration) (dhcpResult, error) {
	r := dhcpResult{rate: rate, span: span}
	if float64(rate)*span.Seconds() >= relayLeases {
		return r, fmt.Errorf("%v at %d leases a second needs more than the range's %d addresses; lower -seconds", span, rate, relayLeases)
	}
	data := filepath.Join(dir, "data")
	if err := errors.Join(os.RemoveAll(data), os.Mkdir(data, 0o755)); err != nil {
		return r, err
	}
	cmd, err := s.start()
	if err != nil {
		return r, err
	}
	said := cmd.Stderr.(*bytes.Buffer)
	defer func() { cmd.Process.Kill(); cmd.Wait() }()
	for end := time.Now().Add(20 * time.Second); ; {
		// A machine that gets its lease says that the server is up.
		if out, err := w.perfdhcp(20, 1, time.Second).Output(); err == nil && new(dhcpResult).read(out) == nil {
			break
		}
		if time.Now().After(end) {
			return r, fmt.Errorf("the server does not respond: %s", said)
		}
	}
	load := w.perfdhcp(rate, 1<<20, span)
	machine, stop := busy(), watch(cmd.Process.Pid)
	probed := make(chan error)
	go func() {
		var err error
		r.disk, err = probeDisk(dir, span)
		probed <- err
	}()
	out, err := load.Output()
	r.cpu, r.rss = stop()
	if err := <-probed; err != nil {
		return r, err
	}
	if state := load.ProcessState; state != nil {
		all := busy()
		r.others = max(0, float64(all.used-machine.used-r.cpu-state.UserTime()-state.SystemTime())/float64(all.whole-machine.whole))
	}
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) { // it ends with an error when something was lost
		return r, err
	}
	return r, r.read(out)
}

// read parses perfdhcp's report.
func (r *dhcpResult) read(out []byte) error {
	var waits [2][]time.Duration
	var sent, received [2]int
	at := -1
	lines := bufio.NewScanner(bytes.NewReader(out))
	for lines.Scan() {
		line := lines.Text()
		switch {
		case strings.HasPrefix(line, "***Statistics for: DISCOVER-OFFER"), strings.HasPrefix(line, "***Timestamps for packets: DISCOVER-OFFER"):
			at = 0
		case strings.HasPrefix(line, "***Statistics for: REQUEST-ACK"), strings.HasPrefix(line, "***Timestamps for packets: REQUEST-ACK"):
			at = 1
		case at < 0:
		case strings.HasPrefix(line, "sent packets: "):
			sent[at], _ = strconv.Atoi(line[len("sent packets: "):])
		case strings.HasPrefix(line, "received packets: "):
			received[at], _ = strconv.Atoi(line[len("received packets: "):])
		case strings.HasPrefix(line, "sent / received: "):
			from, to, _ := strings.Cut(line[len("sent / received: "):], " / ")
			a, err := strconv.ParseFloat(from, 64)
			b, err2 := strconv.ParseFloat(to, 64)
			if err == nil && err2 == nil {
				waits[at] = append(waits[at], time.Duration((b-a)*1e9))
			}
		}
	}
	if sent[0] == 0 || len(waits[0]) == 0 || len(waits[1]) == 0 {
		return fmt.Errorf("perfdhcp got no answers:\n%.2000s", out)
	}
	r.sent, r.done = sent[0], received[1]
	for i := range 2 {
		r.drops = max(r.drops, 1-float64(received[i])/float64(max(1, sent[i])))
		slices.Sort(waits[i])
	}
	r.offer, r.ack = waits[0][len(waits[0])*99/100], waits[1][len(waits[1])*99/100]
	return nil
}

// perfdhcp builds the command for one run.
func (w *testbed) perfdhcp(rate, machines int, span time.Duration) *exec.Cmd {
	return w.inside("perfdhcp", "-4", "-l", relayAddress, "-r", strconv.Itoa(rate), "-R", strconv.Itoa(machines), "-p", strconv.Itoa(int(span.Seconds())),
		"-d", "1", "-W", "1000000", "-x", "t", serverAddress)
}
