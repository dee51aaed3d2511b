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
	Empty: "There are no machines yet. Netboot one on a network that a node serves, or declare some with lpmos machine import.",
}

var auditListing = listing{shown: []string{"when", "what"}, Empty: "The audit log has no such records."}

// Listings has the commands that print a list. Each begins its table with header.
var Listings = map[string]listing{
	"machine list": machineListing,
	"machine certificate list": {
		shown: []string{"machine", "number", "ended", "serial", "method", "result", "disks", "since-then"},
		spare: []string{"serial", "disks", "method", "ended"},
		key:   "number",
		Empty: "There are no such certificates. One is issued whenever lpmos erase has erased a machine.",
	},
	"machine check": {spare: []string{"read", "node-link", "tested"}},
	"task list": {
		shown: []string{"machine", "status", "image", "detail", "created", "mac", "id"},
		spare: []string{"mac", "id", "created", "detail", "image"},
		key:   "id",
		Empty: "There are no such tasks. lpmos install MACHINE starts one.",
	},
	"batch list": {
		spare: []string{"by", "created", "image", "detail"},
		key:   "id",
		Empty: "There are no batches yet. lpmos install and lpmos erase each start one.",
	},
	"lease list": {
		spare: []string{"node", "until", "detail", "mac"},
		key:   "address",
		Empty: "No address is in use. lpmos status shows which networks this node serves.",
	},
	"network list": {
		spare: []string{"relayed", "nodes", "dns", "router", "mode"},
		key:   "network",
		Empty: "No node serves a network. Name an interface in a node's configuration file, or run sudo lpmos setup.",
	},
	"audit": auditListing,
	"image list": {
		spare: []string{"imported", "arch", "boots-on", "system", "copies", "used-by"},
		key:   "name",
		Empty: "There are no images yet. lpmos image catalog lists the systems that lpmos image import can fetch by name.",
	},
	"image catalog": {
		spare: []string{"variant", "verified-by", "arch"},
		key:   "name",
		Empty: "The catalogue is empty. lpmos image import also takes a file or a URL.",
	},
	"preset list": {
		spare: []string{"names", "keys", "data", "mirror", "disk", "network", "default"},
		key:   "name",
		Empty: "There are no presets yet. lpmos preset add saves an image, SSH keys and network settings under a name.",
	},
	"profile list": {
		spare: []string{"created-by", "kind", "description"},
		key:   "name",
		Empty: "There are no boot profiles yet. lpmos profile add --help shows how to make one.",
	},
	"boot-file list": {
		spare: []string{"size"},
		key:   "arch",
		Empty: "No loaders were added, so machines with Secure Boot use Debian's shim and GRUB. lpmos boot-file add replaces them.",
	},
	"pool list": {
		spare: []string{"method", "longest"},
		key:   "name",
		Empty: "There are no pools yet. lpmos pool add makes one, from which people can take machines.",
	},
	"expectation list": {
		spare: []string{"machines", "select", "expect"},
		key:   "name",
		Empty: "There are no expectations yet. lpmos expectation set says what hardware machines must have.",
	},
	"bmc-network list": {
		key:   "network",
		Empty: "There are no BMC networks yet. lpmos bmc-network add allows nodes to reach the BMCs in one.",
	},
	"node list": {
		spare: []string{"id", "round-trip", "behind", "region", "free", "address", "version", "detail"},
		key:   "id",
	},
	"user list": {
		spare: []string{"changed", "created", "sessions"},
		key:   "name",
		Empty: "There are no users yet. lpmos user add creates one.",
	},
	"session list": {
		shown: []string{"user", "role", "from", "started", "last-seen", "expires", "id"},
		spare: []string{"expires", "started", "role", "from", "last-seen"},
		key:   "id",
		Empty: "Nobody is signed in. lpmos login-link prints a link that signs a browser in.",
	},
	"token list": {
		spare: []string{"created", "id", "user", "expires"},
		key:   "id",
		Empty: "There are no API tokens yet. lpmos token add makes one.",
	},
	"webhook list": {
		spare: []string{"missed", "waiting", "host"},
		key:   "name",
		Empty: "There are no webhooks yet. lpmos webhook add sends changes to a program of yours.",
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
		return &UsageError{errors.New("this prints no list, so --columns and --quiet do not apply")}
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
