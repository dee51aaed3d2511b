package lab

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"syscall"

	"github.com/vishvananda/netlink"
)

// The WAN is one more bridge, to which only the nodes are connected.
const (
	wanBridge = "wan0"
	wanEnd    = "wan" // the node's NIC
)

func (s Site) wanAddress() string { return fmt.Sprint("10.100.0.", int(s)) }

// siteCommands are the lines for "ip -batch" that create the WAN and the sites' boot networks.
func siteCommands(sites []Site) []string {
	lines := bridgeCommands(wanBridge)
	for _, s := range sites {
		lines = append(lines, bridgeCommands(s.bridge())...)
	}
	return lines
}

// plugWAN connects the namespace of a site's node to the WAN.
func plugWAN(n Node, boot *cable) (*cable, error) {
	c := &cable{bridge: wanBridge, port: n.Site.device("wan"), end: wanEnd, ns: boot.ns}
	return c, c.connect(n.WAN + "/24")
}

// Rate is the speed of a WAN link in bits per second. Zero is no limit.
type Rate int64

// The slowest and the fastest limit.
const (
	minRate Rate = 8e3
	maxRate Rate = 10e9
)

var (
	rateUnits  = map[string]float64{"kbit": 1e3, "mbit": 1e6, "gbit": 1e9}
	rateSyntax = regexp.MustCompile(`^(\d+(?:\.\d+)?) ?([kmg]bit)(?:/s)?$`)
)

// ParseRate reads a rate such as 512kbit or 1.5mbit, or "off".
func ParseRate(text string) (Rate, error) {
	if text == "off" {
		return 0, nil
	}
	parts := rateSyntax.FindStringSubmatch(strings.ToLower(text))
	if parts == nil {
		return 0, fmt.Errorf("invalid rate %q; use a value such as 512kbit, 2mbit or 1gbit, or off for no limit", text)
	}
	number, err := strconv.ParseFloat(parts[1], 64)
	bits := math.Round(number * rateUnits[parts[2]])
	if err != nil || bits < float64(minRate) || bits > float64(maxRate) {
		return 0, fmt.Errorf("rate %q: must be %s to %s, or off for no limit", text, minRate, maxRate)
	}
	return Rate(bits), nil
}

// String is the rate as ParseRate reads it.
func (r Rate) String() string {
	unit := "kbit"
	switch {
	case r == 0:
		return "off"
	case r >= 1e9:
		unit = "gbit"
	case r >= 1e6:
		unit = "mbit"
	}
	return strconv.FormatFloat(float64(r)/rateUnits[unit], 'f', -1, 64) + unit
}

// throttle limits both directions of the cable.
func (c *cable) throttle(rate Rate) error {
	if err := limitSending(c.port, rate); err != nil {
		return err
	}
	return c.inside(func() error { return limitSending(c.end, rate) })
}

// limitSending puts a token bucket with a queue of 200 ms on a device, or removes the one that it has. It
// uses netlink because tc is not on an ordinary user's PATH.
func limitSending(device string, rate Rate) error {
	link, err := netlink.LinkByName(device)
	if err != nil {
		return err
	}
	bucket := &netlink.Tbf{QdiscAttrs: netlink.QdiscAttrs{
		LinkIndex: link.Attrs().Index, Handle: netlink.MakeHandle(1, 0), Parent: netlink.HANDLE_ROOT,
	}}
	if rate == 0 {
		return netlink.QdiscDel(&netlink.GenericQdisc{QdiscAttrs: bucket.QdiscAttrs, QdiscType: bucket.Type()})
	}
	bucket.Rate = uint64(rate / 8)
	// A burst of 10 ms keeps a fast link busy between timer ticks. A slow one needs room for a few frames.
	burst := uint32(max(bucket.Rate/100, 4*ethernetMTU))
	bucket.Buffer = netlink.Xmittime(bucket.Rate, burst)
	bucket.Limit = burst + uint32(bucket.Rate/5)
	return netlink.QdiscReplace(bucket)
}

// limitWAN sets the speed of the node's WAN link.
func (n *node) limitWAN(rate Rate) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case n.Site == 0:
		return badRequest{errNoSites}
	case rate != 0 && (rate < minRate || rate > maxRate):
		return badRequest{fmt.Errorf("%d bits per second: must be %s to %s", rate, minRate, maxRate)}
	case rate == n.limit:
		return nil
	}
	err := n.uplink.throttle(rate)
	if errors.Is(err, syscall.ENOENT) {
		return fmt.Errorf("cannot limit the WAN link of %s: this kernel has no token bucket filter; load the sch_tbf module", n.Name)
	}
	if err != nil {
		return fmt.Errorf("cannot limit the WAN link of %s: %w", n.Name, err)
	}
	n.limit = rate
	n.say("WAN limit: %s", rate)
	return nil
}

func limitNode(n *node, req *http.Request) (any, error) {
	var rate Rate
	if err := json.NewDecoder(req.Body).Decode(&rate); err != nil {
		return nil, badRequest{err}
	}
	return nil, n.limitWAN(rate)
}

// LimitWAN limits each direction of a site's WAN link. The name is that of the site or of its node. The
// limit outlasts CutNode and HealNode, and a rate of 0 removes it.
func (c *Client) LimitWAN(ctx context.Context, name string, rate Rate) error {
	return c.node(ctx, name, "limit", rate)
}
