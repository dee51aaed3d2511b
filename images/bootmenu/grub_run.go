package bootmenu

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// grub follows GRUB's scripts on one image.
type grub struct {
	img   Image
	files map[Files]*remembered
	work  int // done so far
}

func newGRUB(img Image) *grub { return &grub{img: img, files: map[Files]*remembered{}} }

// grubStart is GRUB's state before it reads its first file.
type grubStart struct {
	platform              string // "pc" or "efi"
	root, prefix, cmdpath string
	builtIn               string // a script that runs first
	menu                  string // if empty, grub.cfg in the prefix that the script leaves
}

const (
	// maxWork bounds time and memory over all runs. Each byte that is read or expanded counts one, and a
	// statement, a word or a copied variable counts stepWork.
	maxWork  = 16 << 20
	stepWork = 16
	maxRuns  = 256
)

func (g *grub) spend(work int) error {
	g.work += work
	if g.work > maxWork {
		return errors.New("the GRUB menu takes too many steps to evaluate")
	}
	return nil
}

// defaultEntry runs the menu once for each way in which the machine could answer its questions, such as
// whether there is a screen. All runs have to start the same.
func (g *grub) defaultEntry(start grubStart) (Entry, error) {
	var first Entry
	var answers []bool
	for i := range maxRuns {
		r := &run{grub: g, answers: answers, functions: map[string][]statement{}}
		entry, err := r.from(start)
		switch {
		case err != nil:
			return Entry{}, err
		case i == 0:
			first = entry
		case !entry.Same(first):
			return Entry{}, errors.New("the default GRUB entry depends on the machine or the GRUB version")
		}
		// The next run changes the last yes.
		answers = r.answers
		for len(answers) > 0 && !answers[len(answers)-1] {
			answers = answers[:len(answers)-1]
		}
		if len(answers) == 0 {
			return first, nil
		}
		answers[len(answers)-1] = false
	}
	return Entry{}, errors.New("the GRUB menu has too many hardware-dependent conditions")
}

// run is one boot.
type run struct {
	*grub
	answers []bool
	asked   int

	*scope
	functions map[string][]statement
	params    []string // $1 and so on
	status    status
	depth     int

	mounts []subvolumeMount
	redHat bool // blscfg was used, which is Red Hat's
	loaded *Entry
}

// scope is the GRUB state that each configfile or submenu command creates afresh.
type scope struct {
	vars     map[string]string
	exported map[string]bool
	menu     []menuEntry
}

// status is the outcome of a command.
type status int

const (
	success status = iota
	failure
	unsure // it depends on the machine
)

func statusOf(ok bool) status {
	if ok {
		return success
	}
	return failure
}

// either answers a question that the image does not. Another run gets the other answer.
func (r *run) either() bool {
	if r.asked == len(r.answers) {
		r.answers = append(r.answers, true)
	}
	r.asked++
	return r.answers[r.asked-1]
}

func (r *run) succeeded() bool {
	if r.status == unsure {
		r.status = statusOf(r.either())
	}
	return r.status == success
}

// These two end a script early, and are no failures.
var (
	errBoots   = errors.New("the kernel starts")
	errReturns = errors.New("the GRUB menu has a return outside of a function")
)

// features are the variables by which every GRUB since 2.02 says what it can do.
var features = strings.Fields("chainloader_bpb ntldr platform_search_hint default_font_path all_video_module " +
	"menuentry_id menuentry_options 200_final nativedisk_cmd timeout_style")

func grubCPU(arch, platform string) string {
	switch {
	case platform == "pc":
		return "i386"
	case arch == "amd64":
		return "x86_64"
	}
	return arch
}

func (r *run) from(start grubStart) (Entry, error) {
	r.scope = &scope{exported: map[string]bool{}, vars: map[string]string{"root": start.root, "prefix": start.prefix,
		"cmdpath": start.cmdpath, "grub_platform": start.platform, "grub_cpu": grubCPU(r.img.Arch, start.platform)}}
	for _, name := range features {
		r.vars["feature_"+name] = "y"
	}
	for name := range r.vars {
		r.exported[name] = true
	}
	err := r.script("built-in script", start.builtIn)
	if err == nil {
		err = r.showFile(cmp.Or(start.menu, r.vars["prefix"]+"/grub.cfg"))
	}
	switch {
	case errors.Is(err, errBoots):
		return *r.loaded, nil
	case err == nil:
		return Entry{}, errors.New("the GRUB menu has no entries")
	}
	return Entry{}, err
}

func (r *run) script(name, text string) error {
	if err := r.spend(len(text)); err != nil {
		return err
	}
	list, err := parse(text)
	if err != nil {
		return fmt.Errorf("GRUB's %s %w", name, err)
	}
	return r.block(list)
}

func (r *run) block(list []statement) error {
	r.depth++
	defer func() { r.depth-- }()
	if r.depth > maxNesting {
		return errors.New("the GRUB menu is nested too deeply")
	}
	for _, s := range list {
		if err := r.spend(stepWork); err != nil {
			return err
		}
		if err := r.statement(s); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) statement(s statement) error {
	switch s.keyword {
	case "function":
		r.functions[s.name] = s.body
		return nil
	case "if":
		if err := r.block(s.condition); err != nil {
			return err
		}
		branch := s.otherwise
		if r.succeeded() {
			branch = s.body
		}
		r.status = success
		return r.block(branch)
	case "while", "until":
		return errors.New("the GRUB menu uses an unsupported loop: " + s.keyword)
	}
	args, err := r.expand(s.words)
	switch {
	case err != nil:
		return err
	case s.keyword == "for":
		return r.forEach(s, args)
	case len(args) == 0:
		r.status = success
		return nil
	case args[0] == "!" && len(args) > 1:
		err := r.command(args[1], args[2:], s.body)
		r.status = statusOf(!r.succeeded())
		return err
	}
	return r.command(args[0], args[1:], s.body)
}

func (r *run) forEach(s statement, values []string) error {
	r.status = success
	for _, value := range values {
		if strings.Contains(value, "*") {
			return errors.New("the GRUB menu uses a filename wildcard")
		}
		r.vars[s.name] = value
		if err := r.block(s.body); err != nil {
			return err
		}
	}
	return nil
}

// withParams runs the body of a function or of a menu entry.
func (r *run) withParams(params []string, body func() error) error {
	outer := r.params
	r.params = params
	defer func() { r.params = outer }()
	return body()
}

// expand makes arguments of words. A variable outside of quotes gives one for each word of its value,
// and the first and last of those join what stands beside it.
func (r *run) expand(words []word) (args []string, err error) {
	for _, w := range words {
		var arg strings.Builder
		begun := false
		for _, p := range w {
			text, err := r.valueOf(p)
			if err != nil {
				return nil, err
			}
			fields := []string{text}
			if p.variable && !p.quoted {
				fields = strings.FieldsFunc(text, func(c rune) bool { return strings.ContainsRune(" \t\r\n", c) })
			}
			if err := r.spend(len(text) + stepWork*(1+len(fields))); err != nil {
				return nil, err
			}
			for i, field := range fields {
				if i > 0 {
					args = append(args, arg.String())
					arg.Reset()
				}
				arg.WriteString(field)
				begun = true
			}
		}
		if begun {
			args = append(args, arg.String())
		}
	}
	return args, nil
}

// machineVariables are set by GRUB to something that the image does not tell.
var machineVariables = []string{"lockdown", "shim_lock", "fw_path", "net_default_mac", "net_default_ip", "net_default_server"}

func (r *run) valueOf(p piece) (string, error) {
	name := p.text
	value, isSet := r.vars[name]
	switch {
	case !p.variable:
		return p.text, nil
	case name == "?" && r.succeeded():
		return "0", nil
	case name == "?": // it has the number of the error, which scripts only compare with 0
		return "1", nil
	case name == "#":
		return strconv.Itoa(len(r.params)), nil
	case name == "*" || name == "@" || (!isSet && slices.Contains(machineVariables, name)):
		return "", fmt.Errorf("the GRUB menu uses $%s", name)
	}
	n, err := strconv.Atoi(name)
	if err == nil && n >= 1 && n <= len(r.params) {
		return r.params[n-1], nil
	}
	return value, nil
}

// inNewScope runs something that sees only the exported variables, and has a menu of its own.
func (r *run) inNewScope(body func() error) error {
	outer := r.scope
	if err := r.spend(stepWork * len(outer.exported)); err != nil {
		return err
	}
	r.scope = &scope{vars: map[string]string{}, exported: map[string]bool{}}
	defer func() { r.scope = outer }()
	for name := range outer.exported {
		r.vars[name], r.exported[name] = outer.vars[name], true
	}
	return body()
}
