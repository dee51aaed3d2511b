//go:build linux

package hostcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/doctor"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/lease"
)

// asker asks the user which network the node should serve, and in which mode. No packet is sent before
// the first answer, and then only on the chosen interface.
type asker struct {
	out        io.Writer
	grey       bool            // grey out the interfaces that cannot be served
	joins      bool            // the node joins a cluster, which may already serve the network
	service    *serviceAnswers // if set, the questions of lpmos setup follow
	read       func(context.Context) (string, error)
	candidates func() ([]doctor.Candidate, error)
	servers    func(ctx context.Context, name string) ([]netboot.DHCPServer, error)
	hosts      func(ctx context.Context, name string, in lease.Range) ([]netip.Addr, error)
}

// tries is how often a question is asked before giving up.
const tries = 3

var errNoAnswer = errors.New("no valid answer; nothing was started")

// askForNetwork asks if there is a terminal and no interface is configured, and saves the answers so
// that it asks only once.
func askForNetwork(cmd *cobra.Command, cfg *config.Config, from config.Origins, joins bool, service *serviceAnswers) error {
	if len(cfg.Interfaces) > 0 || from["interfaces"] != "default" || !cli.IsTerminal(cmd.InOrStdin()) {
		return nil
	}
	a := asker{out: cli.Notes(cmd), grey: cli.Colourful(cmd.ErrOrStderr()), joins: joins, service: service, candidates: doctor.Candidates,
		read: func(ctx context.Context) (string, error) { return cli.ReadLine(ctx, cmd.InOrStdin()) },
		servers: func(ctx context.Context, name string) ([]netboot.DHCPServer, error) {
			return netboot.FindServers(ctx, name, 5*time.Second)
		},
		hosts: func(ctx context.Context, name string, in lease.Range) ([]netip.Addr, error) {
			return netboot.FindHosts(ctx, name, in, time.Second)
		}}
	answer, answered, err := a.ask(cmd.Context())
	if err != nil || !answered {
		return err
	}
	cfg.Interfaces = answer
	if err := saveAnswer(cmd, answer); err != nil {
		fmt.Fprintf(a.out, "hint: the answers were not saved: %v\n", err)
		for _, i := range answer {
			_, _ = fmt.Fprintf(a.out, "hint: to skip these prompts next time, run lpmos up --interface %s\n", i)
		}
	}
	return nil
}

// saveAnswer writes the answers to the configuration file.
func saveAnswer(cmd *cobra.Command, answer []config.Interface) error {
	file := cli.ConfigFile(cmd)
	if _, none := os.LookupEnv("LPMOS_CONFIG"); file == "" && (none || cmd.Flags().Changed("config")) {
		return errors.New("this node runs without a configuration file")
	}
	if file == "" {
		file = cli.DefaultConfig
	}
	if err := config.Remember(file, answer); err != nil {
		return err
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "Saved in %s; you will not be asked again.\n\n", file)
	return nil
}

// ask asks the questions. answered is false if there is nothing to choose from.
func (a asker) ask(ctx context.Context) (answer []config.Interface, answered bool, err error) {
	all, err := a.candidates()
	if err != nil {
		return nil, false, err
	}
	fit := a.show(all)
	if fit == 0 {
		_, _ = fmt.Fprint(a.out, "No interface is ready to use, so this node cannot boot machines yet.\n\n")
		return nil, false, nil
	}
	c, none, err := a.whichOne(ctx, all[:fit])
	if err != nil {
		return nil, false, err
	}
	if none {
		return nil, true, a.askForService(ctx, nil)
	}
	whichMode := a.whichMode
	if c.Address.Addr().Is6() {
		whichMode = a.whetherIPv6
	}
	i, err := whichMode(ctx, c)
	if err != nil {
		return nil, false, err
	}
	if err := a.askForService(ctx, &i); err != nil {
		return nil, false, err
	}
	a.sayWhatIsMissing(i)
	return []config.Interface{i}, true, nil
}

// sayWhatIsMissing names what leases will lack. An install works without it, so nobody would notice before the
// new system needs it.
func (a asker) sayWhatIsMissing(in config.Interface) {
	switch {
	case in.Mode != "dhcp":
	case in.Router == "":
		_, _ = fmt.Fprintf(a.out, "No gateway or DNS server is set, so machines can reach only this network.\n"+
			"To change that, set router and dns for %s in the configuration.\n", in.Name)
	default:
		_, _ = fmt.Fprintf(a.out, "Machines will use the gateway %s, but no DNS server is set.\n"+
			"To change that, set dns for %s in the configuration.\n", in.Router, in.Name)
	}
}

// show prints the interfaces, usable ones first, and returns how many are usable.
func (a asker) show(all []doctor.Candidate) (fit int) {
	_, _ = fmt.Fprint(a.out, "No network is configured for this node. Interfaces on this host:\n\n")
	for i, c := range all {
		number, what := strconv.Itoa(i+1), c.Why
		if c.Why == "" {
			fit++
			if c.Default {
				what = "has this host's default route"
			}
			if c.NoLink {
				what = "no link: cable unplugged, or the other end is powered off"
			}
		} else {
			number = "-"
		}
		address := "-"
		if c.Address.IsValid() {
			address = c.Address.String()
		}
		line := strings.TrimRight(fmt.Sprintf("  %2s  %-12s %-18s %s", number, c.Name, address, what), " ")
		if c.Why != "" && a.grey {
			line = "\x1b[2m" + line + "\x1b[0m"
		}
		fmt.Fprintln(a.out, line)
	}
	fmt.Fprintln(a.out)
	return fit
}

// whichOne is the first question.
func (a asker) whichOne(ctx context.Context, fit []doctor.Candidate) (c doctor.Candidate, none bool, err error) {
	proposed := fit[0].Name
	if len(fit) > 1 && fit[1].Address.Addr().Is6() == fit[0].Address.Addr().Is6() { // those with IPv4 come first
		proposed = ""
	}
	err = a.question(ctx, "Which interface do machines PXE boot on? Enter a number, a name or none", proposed, func(answer string) bool {
		if answer == "none" {
			none = true
			return true
		}
		i := slices.IndexFunc(fit, func(c doctor.Candidate) bool { return c.Name == answer })
		if n, err := strconv.Atoi(answer); i < 0 && err == nil {
			i = n - 1
		}
		if i < 0 || i >= len(fit) {
			return false
		}
		c = fit[i]
		return true
	})
	return c, none, err
}

// whichMode is the second question. It probes the network to propose an answer.
func (a asker) whichMode(ctx context.Context, c doctor.Candidate) (config.Interface, error) {
	in := config.Interface{Name: c.Name}
	found, err := a.lookForServers(ctx, c)
	if ctx.Err() != nil {
		return in, ctx.Err()
	}
	span, hasRange := doctor.ProposeRange(c.Address)
	if hasRange && err == nil {
		span, hasRange = a.without(ctx, c.Name, span)
		if ctx.Err() != nil {
			return in, ctx.Err()
		}
	}
	proposed := "proxy"
	i := slices.IndexFunc(found, func(s netboot.DHCPServer) bool { return s.Lends })
	switch {
	case errors.Is(err, errNoLink): // a wrong guess would put a second DHCP server on somebody's network
		_, _ = fmt.Fprintf(a.out, "%s has no link, so other DHCP servers cannot be detected. For a direct cable connection, choose dhcp.\n", c.Name)
		proposed = ""
	case err != nil:
		fmt.Fprintf(a.out, "The check failed: %v.\n", err)
	case i >= 0:
		_, _ = fmt.Fprintf(a.out, "Found a DHCP server at %s (MAC %s).\n", found[i].Addr, found[i].Card)
		if a.joins { // before joining, we cannot tell whether that server is a peer
			_, _ = fmt.Fprintln(a.out, "If that server is a node in the cluster you are joining, choose dhcp with the same range.")
			proposed = ""
		}
	default:
		fmt.Fprintln(a.out, "None found.")
		if hasRange {
			proposed = "dhcp"
		}
	}
	_, _ = fmt.Fprintf(a.out, "\n  proxy  run alongside the existing DHCP server and provide only boot options\n")
	if hasRange {
		_, _ = fmt.Fprintf(a.out, "  dhcp   act as the DHCP server and assign %s\n         (type dhcp FIRST-LAST to use a different range)\n\n", span)
	} else {
		_, _ = fmt.Fprintf(a.out, "  dhcp   act as the DHCP server (type dhcp FIRST-LAST to set the DHCP range)\n\n")
	}
	err = a.question(ctx, "Which mode should this node use?", proposed, func(answer string) bool {
		mode, text, _ := strings.Cut(answer, " ")
		switch {
		case mode == "proxy" && text == "":
			in.Mode = mode
			return true
		case mode != "dhcp":
			return false
		}
		r := span
		if text == "" && !hasRange {
			return false
		}
		if text = strings.TrimSpace(text); text != "" {
			var err error
			if r, err = lease.ParseRange(text); err != nil {
				fmt.Fprintf(a.out, "%v\n", err)
				return false
			}
		}
		in.Mode, in.Range, in.Router = mode, r.String(), config.Several(routerOf(c))
		try := netboot.Interface{Name: c.Name, Mode: netboot.ModeDHCP, Range: r}
		if !c.Address.Masked().Contains(try.Range.First) || !c.Address.Masked().Contains(try.Range.Last) {
			fmt.Fprintf(a.out, "%s is not within %s\n", r, c.Address.Masked())
			return false
		}
		return true
	})
	if err == nil && in.Mode == "proxy" {
		in.Range, in.Router = "", ""
	}
	return in, err
}

// whetherIPv6 is the second question for an interface without IPv4. It proposes no answer, so that IPv6 is never
// turned on by pressing Enter. Other DHCPv6 servers do not conflict with the node, so nothing is probed.
func (a asker) whetherIPv6(ctx context.Context, c doctor.Candidate) (config.Interface, error) {
	network := c.Address.Masked().String()
	_, _ = fmt.Fprintf(a.out, "%s has no IPv4 address. For dhcp or proxy mode, press Ctrl-C and assign one first.\n\n"+
		"  ipv6   netboot UEFI machines over IPv6 in %s, with or without\n"+
		"         another DHCPv6 server (BIOS machines cannot boot over IPv6)\n\n", c.Name, network)
	err := a.question(ctx, "Which mode should this node use? Enter ipv6", "", func(answer string) bool { return answer == config.ModeIPv6 })
	return config.Interface{Name: c.Name, Mode: config.ModeIPv6, IPv6: []string{network}}, err
}

var errNoLink = errors.New("no link")

func (a asker) lookForServers(ctx context.Context, c doctor.Candidate) ([]netboot.DHCPServer, error) {
	if c.NoLink {
		return nil, errNoLink
	}
	_, _ = fmt.Fprintf(a.out, "Looking for another DHCP server on %s …\n", c.Name)
	return a.servers(ctx, c.Name)
}

// without narrows a range to addresses that are not in use.
func (a asker) without(ctx context.Context, name string, span lease.Range) (free lease.Range, some bool) {
	taken, err := a.hosts(ctx, name, span)
	if err != nil || len(taken) == 0 {
		return span, true // only a proposal: a node probes again before each lease
	}
	fmt.Fprintf(a.out, "%d addresses of %s are already in use, for example %s.\n", len(taken), span, taken[0])
	free = doctor.ProposeFree(span, taken)
	return free, free.First.IsValid()
}

// routerOf returns the gateway for machines: this host's own, if it is on that network.
func routerOf(c doctor.Candidate) string {
	if c.Router.IsValid() && c.Router != netip.IPv4Unspecified() && c.Address.Masked().Contains(c.Router) {
		return c.Router.String()
	}
	return ""
}

// question asks until take accepts the answer. An empty answer means the proposed one.
func (a asker) question(ctx context.Context, text, proposed string, take func(string) bool) error {
	if proposed != "" {
		text += " [" + proposed + "]"
	}
	for range tries {
		fmt.Fprint(a.out, text+": ")
		answer, err := a.read(ctx)
		if ctx.Err() != nil {
			fmt.Fprintln(a.out)
			return ctx.Err()
		}
		if err != nil {
			fmt.Fprintln(a.out)
			return errNoAnswer
		}
		if answer == "" {
			answer = proposed
		}
		if answer != "" && take(strings.Join(strings.Fields(answer), " ")) {
			return nil
		}
	}
	return &cli.Hinted{Err: errNoAnswer, Hint: "to set the interface on the command line, run lpmos up --interface NAME,mode=proxy"}
}
