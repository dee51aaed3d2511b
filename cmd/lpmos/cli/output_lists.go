package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// listing says how a list is arranged. Columns are spelled as --columns takes them.
type listing struct {
	shown []string // at a terminal, from left to right; all of them if this is empty
	spare []string // left out where a terminal is too narrow, the least important first
	key   string   // what other commands take, and --quiet prints
	Empty string   // what a terminal is told in place of an empty table
}

var machineListing = listing{
	shown: []string{"name", "state", "pool", "holder", "purpose", "until", "image", "power", "address", "serial", "mac", "detail", "labels", "id"},
	spare: []string{"id", "mac", "serial", "labels", "pool", "address", "detail", "power", "image", "until", "purpose"},
	key:   "id",
	Empty: "No machines yet. PXE boot a machine on a network served by a node, or add machines with lpmos machine import.",
}

var auditListing = listing{shown: []string{"when", "what"}, Empty: "No matching audit log records."}

// Listings has the commands that print a list. Each begins its table with header.
var Listings = map[string]listing{
	"machine list": machineListing,
	"machine certificate list": {
		shown: []string{"machine", "number", "ended", "serial", "method", "result", "disks", "since-then"},
		spare: []string{"serial", "disks", "method", "ended"},
		key:   "number",
		Empty: "No erase certificates found. A certificate is issued when you erase a machine with lpmos erase.",
	},
	"machine check": {spare: []string{"read", "node-link", "tested"}},
	"task list": {
		shown: []string{"machine", "status", "image", "detail", "created", "mac", "id"},
		spare: []string{"mac", "id", "created", "detail", "image"},
		key:   "id",
		Empty: "No tasks found. Start an install with lpmos install MACHINE.",
	},
	"batch list": {
		spare: []string{"by", "created", "image", "detail"},
		key:   "id",
		Empty: "No batches yet. Start a batch with lpmos install or lpmos erase.",
	},
	"lease list": {
		spare: []string{"node", "until", "detail", "mac"},
		key:   "address",
		Empty: "No IP addresses are in use. To see which networks this node serves, run lpmos status.",
	},
	"network list": {
		spare: []string{"relayed", "nodes", "dns", "router", "mode"},
		key:   "network",
		Empty: "No networks are configured. Add an interface to a node's configuration file, or run sudo lpmos setup.",
	},
	"audit": auditListing,
	"image list": {
		spare: []string{"imported", "arch", "boots-on", "system", "copies", "used-by"},
		key:   "name",
		Empty: "No images yet. List available images with lpmos image catalog, then download one with lpmos image import.",
	},
	"image unregistered": {key: "digest", Empty: "This node has no unregistered images."},
	"image catalog": {
		spare: []string{"variant", "verified-by", "arch"},
		key:   "name",
		Empty: "The image catalog is empty. You can still import a file or URL with lpmos image import.",
	},
	"preset list": {
		spare: []string{"names", "keys", "data", "mirror", "disk", "network", "default"},
		key:   "name",
		Empty: "No presets yet. Save an image, SSH keys and network settings as a preset with lpmos preset add.",
	},
	"profile list": {
		spare: []string{"created-by", "kind", "description"},
		key:   "name",
		Empty: "No boot profiles yet. To create one, see lpmos profile add --help.",
	},
	"boot-file list": {
		spare: []string{"size"},
		key:   "arch",
		Empty: "No custom bootloaders. Secure Boot machines use Debian's shim and GRUB. To replace them, use lpmos boot-file add.",
	},
	"pool list": {
		spare: []string{"method", "longest"},
		key:   "name",
		Empty: "No pools yet. To let users allocate machines, create a pool with lpmos pool add.",
	},
	"expectation list": {
		spare: []string{"machines", "select", "expect"},
		key:   "name",
		Empty: "No expectations yet. Define hardware requirements with lpmos expectation set.",
	},
	"bmc-network list": {
		key:   "network",
		Empty: "No BMC networks yet. To allow nodes to connect to the BMCs in a subnet, use lpmos bmc-network add.",
	},
	"node list": {
		spare: []string{"id", "round-trip", "behind", "region", "free", "address", "version", "detail"},
		key:   "id",
	},
	"user list": {
		spare: []string{"changed", "created", "sessions"},
		key:   "name",
		Empty: "No users yet. Create a user with lpmos user add.",
	},
	"session list": {
		shown: []string{"user", "role", "from", "started", "last-seen", "expires", "id"},
		spare: []string{"expires", "started", "role", "from", "last-seen"},
		key:   "id",
		Empty: "No active sessions. To get a dashboard sign-in link, run lpmos login-link.",
	},
	"token list": {
		spare: []string{"created", "id", "user", "expires"},
		key:   "id",
		Empty: "No API tokens yet. Create a token with lpmos token add.",
	},
	"webhook list": {
		spare: []string{"missed", "waiting", "host"},
		key:   "name",
		Empty: "No webhooks yet. To send events to another service, use lpmos webhook add.",
	},
}

// listView is a list as the command line asks for it.
type listView struct {
	listing
	Columns []string
	Quiet   bool
	notes   io.Writer // standard error
}

// write prints what human writes, whose first table is the list.
func (v listView) write(w io.Writer, human func(io.Writer)) error {
	width := tableWidth(w)
	asked := v.Quiet || len(v.Columns) > 0
	if width == 0 && !asked {
		return aligned(w, human)
	}
	s := sheet{atTerminal: width > 0}
	human(&s)
	g := s.firstGrid()
	switch {
	case g == nil && asked:
		return &UsageError{errors.New("--columns and --quiet apply only to list output")}
	case g == nil:
		return s.writeTo(w, width)
	case v.Quiet:
		return WriteLines(w, slices.Compact(g.column(g.index(v.key))))
	case len(v.Columns) > 0:
		if err := g.choose(v.Columns); err != nil {
			return err
		}
	default:
		v.arrange(g, width)
	}
	if width > 0 && len(g.Rows) == 0 {
		return v.sayEmpty(width)
	}
	g.mustFit = true
	return s.writeTo(w, width)
}

// arrange gives a list the columns that it has at a terminal of this width.
func (l listing) arrange(g *Grid, width int) {
	var shown []int
	for _, name := range l.shown {
		if i := g.index(name); i >= 0 {
			shown = append(shown, i)
		}
	}
	if len(shown) > 0 {
		g.keep(shown)
	}
	g.DropSpare(width, l.spare, l.key)
}

func (v listView) sayEmpty(width int) error {
	if v.Empty == "" {
		return nil
	}
	return WriteLines(v.notes, WrapCell(v.Empty, width))
}

func WriteLines(w io.Writer, lines []string) error {
	if len(lines) == 0 {
		return nil
	}
	_, err := fmt.Fprintln(w, strings.Join(lines, "\n"))
	return err
}
