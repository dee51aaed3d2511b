// Package hostlist reads and writes lists of machines as people and other programs keep them
// (docs/formats.md#host-lists). Each format's reader only finds named cells; row.go gives them their meaning.
package hostlist

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/agent/plain/textfile"
)

// MaxBytes is the size of the largest list.
const MaxBytes = 8 << 20

const (
	maxHosts    = 20_000
	maxColumns  = 256
	maxCell     = 32 << 10
	maxDepth    = 32
	maxWarnings = 20
	// maxExpanded bounds what a list may grow to through shared strings, aliases and inherited options.
	maxExpanded  = 128 << 20
	cellOverhead = 64
)

// Host is a machine in a list. An empty field says nothing about the machine.
type Host struct {
	Name         string            `json:"name,omitempty"`
	MACs         []string          `json:"macs,omitempty"` // the address belongs to the first
	Serial       string            `json:"serial,omitempty"`
	Address      string            `json:"address,omitempty"` // with or without prefix length
	Gateway      string            `json:"gateway,omitempty"`
	DNS          []string          `json:"dns,omitempty"`
	Disk         string            `json:"disk,omitempty"`
	Preset       string            `json:"preset,omitempty"`
	Labels       map[string]string `json:"labels,omitempty"`
	Note         string            `json:"note,omitempty"`
	OutOfService string            `json:"out_of_service,omitempty"`
	BMC          string            `json:"bmc,omitempty"`
	BMCUser      string            `json:"bmc_user,omitempty"`
	BootsBy      string            `json:"boots_by,omitempty"`
	Address6     string            `json:"address6,omitempty"`
	Gateway6     string            `json:"gateway6,omitempty"`
	Region       string            `json:"region,omitempty"`
	BondMACs     string            `json:"bond_macs,omitempty"`
	Bootloader   string            `json:"bootloader,omitempty"`

	DHCP           map[string]string `json:"dhcp_options,omitempty"`
	OtherAddresses map[string]string `json:"other_addresses,omitempty"` // by MAC

	// These are only written, and only to the formats that cannot be read.
	ID, State, Reachable string       `json:"-"`
	IPv6                 string       `json:"-"` // the static address that its OS has beside Reachable
	Ansible              AnsibleFacts `json:"-"`
}

// IP is the address without its prefix length.
func (h Host) IP() string {
	ip, _, _ := strings.Cut(h.Address, "/")
	return ip
}

// Row is one host of a list that was read.
type Row struct {
	Host
	Line    int
	Problem string // why it cannot be used
	Column  string // at fault

	// BMCPassword is not part of Host, so that no export can hold it.
	BMCPassword Password

	Warnings []string
	// Reservations are only in the files of DHCP servers. There is one for each block or line of the host.
	Reservations []Reservation

	// Unusable are the IP addresses that NetBox's API lists for the device, but that are not its own.
	Unusable []string

	nic         rowNIC
	isFromAPI   bool // of NetBox
	netBox      netBoxKind
	isBlockName bool // Name only labels a block of dhcpd.conf, and the host's other blocks have other labels
	columns     map[string]string
	unquoted    string   // Problem without the cell's value, if it has that
	labelCells  []string // before they were split into labels
}

// ColumnOf returns the list's own name for a field, which is given by its name in JSON.
func (r Row) ColumnOf(field string) string { return r.columns[field] }

func (r *Row) warn(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if len(r.Warnings) < maxWarnings && !slices.Contains(r.Warnings, text) {
		r.Warnings = append(r.Warnings, text)
	}
}

// List is the content of a file.
type List struct {
	Format         string
	Rows           []Row
	Columns        []Column // in the order of the file
	UnknownColumns []string
	Warnings       []string
	// HasPasswords says that any cell may hold a password that has slipped. See Unquoted.
	HasPasswords bool

	gaps gaps
}

type reader struct {
	List
	unknownAsLabels bool
	rules           map[string]*rule  // by mappingKey
	assumed         map[string]column // from a column's values or its place, where its name says too little
	usual           map[string]column
	columns         map[string]column // those that had a value
	names           []string          // of all columns
	examples        map[string]example
	expanded        int
	steps           int
	lastLeaves      int // of the previous entry, since the entries of a list are alike
	nicColumns      nicColumns
	netBox          netBoxColumns
	hostNamed       func(name string) Host
	skipped         []string // the sections that are not read
	leftOut         []string // the nested keys that are not read
	isLeftOut       map[string]bool
	nameless        int               // rows that nothing identifies
	guessed         map[string]string // the kinds of the columns of a table without a header
	hasNoHeader     bool
	hasInvalidBytes bool
	overLimit       error // ends the reading

	isDelivery       bool
	takesPasswords   bool
	passwords        map[string]bool
	passwordLabels   map[string]bool
	passwordWarnings []string
}

// Options say how a list is read.
type Options struct {
	UnknownAsLabels bool
	// Passwords takes the passwords of BMCs, for an admin. All others are always left out.
	Passwords bool
	// Columns map the list's columns, each as THEIRS=ours. Theirs is a Column's Name, or in a table its
	// number. Ours is one of Fields, "label:KEY" or Nothing.
	Columns []string
	// MachineOf returns the ID of the known machine with a MAC, or "". Rows of two machines are never joined.
	MachineOf func(mac string) string
	// HostNamed returns the Address with its MAC, the Address6 and the BMC host of the known machine with a NetBoxName.
	// NetBox's lists of interfaces do not say which of a device's addresses these are.
	HostNamed func(name string) Host

	isDelivery bool // see ReadDelivery
}

// ReadWith recognises a list's format and reads it. A bad host is a Row with a Problem; an error means
// that nothing can be used. It is a *ColumnsError if the list has columns that could be mapped.
func ReadWith(data []byte, o Options) (*List, error) {
	r := &reader{unknownAsLabels: o.UnknownAsLabels, takesPasswords: o.Passwords, isDelivery: o.isDelivery, hostNamed: o.HostNamed,
		columns: map[string]column{}, assumed: map[string]column{}, rules: map[string]*rule{}, examples: map[string]example{},
		usual: map[string]column{}, guessed: map[string]string{}, isLeftOut: map[string]bool{}, passwords: map[string]bool{}, passwordLabels: map[string]bool{}}
	if err := r.parseMapping(o.Columns); err != nil {
		return nil, err
	}
	err := r.read(data)
	if r.overLimit != nil {
		return nil, r.overLimit
	}
	if err == nil && !r.isTable() && r.nameless > 0 && r.nameless == len(r.Rows) && len(r.names) > 0 {
		err = r.noIdentity()
	}
	if err != nil && len(r.names) == 0 {
		return nil, err
	}
	r.Columns = r.listColumns()
	if err = cmp.Or(r.checkRules(), err); err != nil {
		return nil, columnsError(err, r.Columns)
	}
	r.hintAtMACs()
	r.guardPasswords()
	r.Warnings = append(r.Warnings, r.passwordWarnings...)
	r.Warnings = append(r.Warnings, r.gaps.warnings()...)
	if len(r.skipped) > 0 { // not by warn, whose limit could hide it
		r.Warnings = append(r.Warnings, "only hosts are imported; these sections were skipped: "+quoteAll(r.skipped))
	}
	if len(r.leftOut) > 0 {
		r.Warnings = append(r.Warnings, "these nested keys were skipped: "+quoteAll(r.leftOutKeys()))
	}
	if len(r.Rows) == 0 {
		r.warn("the list has no hosts")
	}
	slices.SortStableFunc(r.Rows, func(a, b Row) int { return a.Line - b.Line })
	r.joinRows(o.MachineOf)
	return &r.List, nil
}

var (
	jsonStart   = lazyregexp.New(`^(\{\s*("|\}|<\?|#|/|$)|\[\s*(\]|\{\s*("|\}|$)|$)|"[\w-]+"\s*:\s*[\[{]|/\*)`)
	yamlStart   = lazyregexp.New(`^(---(\s|$)|%YAML|-(\s|$)|\{|\[\s*\{|([\w.-]+|(\w\w:){5}\w\w|"[\w:.-]+"):\s*($|[#&\[{]))`)
	yamlKey     = lazyregexp.New(`^[\w-]+: `)
	iscLine     = lazyregexp.New(`(?i)\bhardware\s+ethernet\s|^(host\s+\S+|subnet\s+\S+\s+netmask\s+\S+)\s*\{`)
	dnsmasqLine = lazyregexp.New(`^dhcp-[a-z]+\s*=`)
	stanzaLine  = lazyregexp.New(`^[\w.]+=[^:]*($|:\S)`)
	iniHost     = lazyregexp.New(`^[\w.-]+(\[\w+:\w+\][\w.-]*)?\s+(\w+=\S*\s+)*(ansible_\w+|\w*mac(_addr\w*)?)=`)
	iniSection  = lazyregexp.New(`(?m)^\[[\w.:-]+\]\s*$`)
	// A line of a dhcp-hostsfile that is more than a table row.
	hostsfileLine = lazyregexp.New(`^(\w\w?:){5}\w\w?,(.*,)?((set|tag|id):|(infinite|ignore|\d+[mhdw])$)`)
)

var errTooManyValues = errors.New("the list has too many values; split it, or remove the columns that are not needed")

var errINI = errors.New("INI files are not supported; for an Ansible inventory, import the output of: ansible-inventory -i FILE --list --yaml")

func (r *reader) isTable() bool { return r.Format == "csv" || r.Format == "xlsx" }

func (r *reader) read(data []byte) error {
	switch {
	case len(data) > MaxBytes:
		return fmt.Errorf("the list is larger than %d MiB; split it", MaxBytes>>20)
	case bytes.HasPrefix(data, []byte("PK\x03\x04")):
		r.Format = "xlsx"
		return r.readXLSX(data)
	case bytes.HasPrefix(data, []byte("\xd0\xcf\x11\xe0")):
		return errors.New(".xls files and password-protected workbooks are not supported; " + saveAs)
	}
	text, replaced, err := textfile.DecodeLossy("the list", data)
	r.hasInvalidBytes = replaced
	if bad, ok := errors.AsType[*textfile.EncodingError](err); ok {
		return fmt.Errorf("line %d, column %d: %s; %s", bad.Line, bad.Column, bad.Cause, saveAsUTF8)
	}
	if err != nil {
		return err
	}
	if trim(text) == "" {
		return errors.New("the list is empty; check that it was saved")
	}
	if strings.HasPrefix(text, "```") { // copied from Markdown
		_, text, _ = strings.Cut(text, "\n")
		text = "\n" + strings.TrimSuffix(strings.TrimRight(text, " \n"), "```")
	}
	switch r.Format = r.formatOf(text); r.Format {
	case "empty": // only comments, as in the export of no machines
		return nil
	case "markup":
		return errors.New("HTML and XML files are not supported; " + saveAs)
	case "ini":
		return errINI
	case "stanzas":
		return errors.New("xCAT-style stanza files with key=value lines are not supported; import a table instead, such as the output of: tabdump mac")
	case "json":
		return r.readJSON(text)
	case "yaml":
		return r.readYAML(text)
	case "isc":
		return r.readISC(text)
	case "dnsmasq":
		r.readDnsmasq(text)
		return nil
	}
	return r.readCSV(text)
}

// formatOf goes by the first line that gives a format away.
func (r *reader) formatOf(text string) string {
	if r.startsWithYAMLKeys(text) {
		return "yaml"
	}
	format, lines := "csv", 0
	for line := range strings.Lines(text) {
		indented := strings.TrimLeftFunc(line, unicode.IsSpace) != line
		if line = strings.TrimSpace(line); line == "" || isComment(line) {
			continue
		}
		line = strings.ReplaceAll(line[:min(len(line), 1000)], ":\u00a0", ": ") // which checkSpaces will name
		switch lines++; {
		case lines == 1 && line[0] == '<':
			return "markup"
		case lines == 1 && jsonStart.MatchString(line):
			return "json"
		case lines == 1 && (yamlStart.MatchString(line) || yamlKey.MatchString(line)):
			format = "yaml" // unless it turns out to be a table's title
		case lines <= maxTitle && r.isHeaderLine(line):
			return "csv"
		case format == "yaml" && lines == 2 && stanzaLine.MatchString(line), strings.HasPrefix(line, "objtype="):
			return "stanzas"
		case format != "yaml" && iniHost.MatchString(line):
			return "ini"
		case format == "yaml":
			if indented || strings.HasPrefix(line, "- ") {
				return format
			} else if !strings.Contains(line, ": ") && !yamlStart.MatchString(line) {
				format = "csv"
			}
		case dnsmasqLine.MatchString(line), hostsfileLine.MatchString(line):
			return "dnsmasq"
		case iscLine.MatchString(line):
			return "isc"
		}
	}
	if lines == 0 {
		return "empty"
	}
	return format
}

func isComment(line string) bool {
	return strings.HasPrefix(line, "#") && !sheetError.MatchString(line) || strings.HasPrefix(line, "//")
}

func (r *reader) warn(format string, args ...any) {
	switch text := fmt.Sprintf(format, args...); {
	case slices.Contains(r.Warnings, text):
	case len(r.Warnings) < maxWarnings:
		r.Warnings = append(r.Warnings, text)
	case len(r.Warnings) == maxWarnings:
		r.Warnings = append(r.Warnings, "further warnings are not shown")
	}
}

// spend counts a value toward maxExpanded and reports whether to go on.
func (r *reader) spend(size int) bool {
	if r.expanded += size + cellOverhead; r.expanded > maxExpanded && r.overLimit == nil {
		r.overLimit = errTooManyValues
	}
	return r.overLimit == nil
}

func (r *reader) keep(row Row) {
	if len(r.Rows) == maxHosts {
		r.overLimit = fmt.Errorf("the list has more than %d hosts; split it", maxHosts)
		return
	}
	r.Rows = append(r.Rows, row)
}

func (r *reader) refuse(line int, column, format string, args ...any) {
	r.keep(Row{Line: line, Column: column, Problem: fmt.Sprintf(format, args...)})
}
