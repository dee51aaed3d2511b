package fleet

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

// A profile is something a machine can boot once instead of the agent or its own disk: a rescue
// shell, a memory test, a vendor's installer. Admins create profiles and operators boot them.

// ProfileKind says what a profile is made of.
type ProfileKind string

// The kinds. The first three are built in.
const (
	ProfileAgent   ProfileKind = "agent"   // the agent, for a new hardware report
	ProfileRescue  ProfileKind = "rescue"  // our kernel, with a shell on its console
	ProfileMemtest ProfileKind = "memtest" // Memtest86+
	ProfileKernel  ProfileKind = "kernel"  // a kernel, its initramfs and its command line
	ProfileScript  ProfileKind = "script"  // an iPXE script
	ProfileProgram ProfileKind = "program" // a program that firmware starts, one for BIOS and one for UEFI
	ProfileLoader  ProfileKind = "loader"  // the loader for Secure Boot; see State.Loader
)

// Profile describes what to boot.
type Profile struct {
	Name string      `json:"name"`
	Kind ProfileKind `json:"kind"`
	Text string      `json:"text,omitempty"` // what it is, in a sentence

	Kernel  *ProfileFile  `json:"kernel,omitempty"`
	Initrds []ProfileFile `json:"initrds,omitempty"`
	Args    string        `json:"args,omitempty"` // template of the command line of the kernel or program
	Script  string        `json:"script,omitempty"`
	BIOS    *ProfileFile  `json:"bios,omitempty"`
	UEFI    *ProfileFile  `json:"uefi,omitempty"`
	// Files are further files that its templates may refer to.
	Files []ProfileFile `json:"files,omitempty"`
	// Answers are files that are made for each machine: a preseed, a kickstart,
	// user-data.
	Answers []AnswerFile `json:"answers,omitempty"`

	// Erases says that it may write to a disk, so booting it needs an approved plan.
	Erases bool `json:"erases"`

	// Arch is the architecture (GOARCH) in the header of its Program, or empty if that does not tell.
	Arch string `json:"arch,omitempty"`

	// Digest covers all of the above except Text, and Arch, which follows from the rest. Approvals are bound to it.
	Digest    string    `json:"digest"`
	By        string    `json:"by,omitempty"`
	CreatedAt time.Time `json:"created_at,omitzero"`
}

// ProfileFile is a file in the nodes' image stores.
type ProfileFile struct {
	Name      string `json:"name"`
	Digest    string `json:"digest"` // of the manifest that lists its chunks
	SizeBytes uint64 `json:"size_bytes"`
	// SignedBy names the signers of a kernel or UEFI program, as a node found them.
	SignedBy []string `json:"signed_by,omitempty"`
}

// AnswerFile is a template of a file that answers an installer's questions.
type AnswerFile struct {
	Name string `json:"name"` // "preseed.cfg"
	Text string `json:"text"`
}

// builtin returns the built-in profile with that name, or nil. Rules read its name, kind and Erases,
// so all builds must agree on them.
func builtin(name string) *Profile {
	for _, p := range builtins() {
		if p.Name == name {
			return p
		}
	}
	return nil
}

// agentProfile is the profile whose boot is complete once the agent reports.
const agentProfile = "agent"

func builtins() []*Profile {
	list := []*Profile{
		{Name: agentProfile, Kind: ProfileAgent, Text: "rescans the hardware without modifying any disks"},
		{Name: "memtest", Kind: ProfileMemtest, Text: "runs a memory test (Memtest86+) until stopped"},
		{Name: "rescue", Kind: ProfileRescue, Text: "console shell with networking; no disks are mounted or modified"},
	}
	for _, p := range list {
		p.Digest = p.sum()
	}
	return list
}

// sum computes the profile's Digest.
func (p Profile) sum() string {
	p.Digest, p.Text, p.By, p.CreatedAt = "", "", "", time.Time{}
	p.Arch = ""
	sum := sha256.Sum256([]byte(plain.JSON(p)))
	return hex.EncodeToString(sum[:])
}

// BuiltIn reports whether every node has it.
func (p *Profile) BuiltIn() bool {
	return p.Kind == ProfileAgent || p.Kind == ProfileRescue || p.Kind == ProfileMemtest
}

// AllFiles are the files it is made of.
func (p *Profile) AllFiles() (out []ProfileFile) {
	for _, f := range []*ProfileFile{p.Kernel, p.BIOS, p.UEFI} {
		if f != nil {
			out = append(out, *f)
		}
	}
	return append(append(out, p.Initrds...), p.Files...)
}

// file is one of them by name, or nil.
func (p *Profile) file(name string) *ProfileFile {
	for _, f := range p.AllFiles() {
		if f.Name == name {
			return &f
		}
	}
	return nil
}

// Profile by name, or nil.
func (s *State) Profile(name string) *Profile {
	if p := builtin(name); p != nil {
		return p
	}
	return s.profiles[name]
}

// Profiles sorted by name, built-in ones first.
func (s *State) Profiles() []*Profile { return append(builtins(), sorted(s.profiles)...) }

// MadeProfiles are those that people have made, by name.
func (s *State) MadeProfiles() []*Profile { return sorted(s.profiles) }

// CheckProfile says what is wrong with a profile that somebody wants to make.
func CheckProfile(p Profile) error { return p.check(Level) }

// check applies the rules of a level.
func (p Profile) check(level int) error {
	switch {
	case !plain.ValidName(p.Name):
		return invalid("name", "invalid profile name %q: use up to 64 lowercase letters, digits, dots, dashes and underscores", p.Name)
	case builtin(p.Name) != nil:
		return invalid("name", "profile %s is built in; choose another name", p.Name)
	case len(p.Text) > 200 || strings.ContainsFunc(p.Text, func(r rune) bool { return r < ' ' || r == 0x7f }):
		return invalid("text", "profile %s: its description must be one line of at most 200 bytes", p.Name)
	case len(p.AllFiles()) > maxProfileFiles:
		return invalid("files", "profile %s: too many files (%d); the limit is %d", p.Name, len(p.AllFiles()), maxProfileFiles)
	case len(p.Answers) > maxAnswers:
		return invalid("answers", "profile %s: too many answer files (%d); the limit is %d", p.Name, len(p.Answers), maxAnswers)
	}
	if err := p.checkKind(level); err != nil {
		return err
	}
	names := map[string]bool{}
	for _, f := range p.AllFiles() {
		switch {
		case CheckFileName(f.Name) != nil:
			return CheckFileName(f.Name)
		case names[f.Name]:
			return invalid("files", "profile %s: duplicate file name %s", p.Name, f.Name)
		case !wire.IsDigest(f.Digest) || f.SizeBytes == 0:
			return invalid("files", "profile %s: file %s is empty or has an invalid digest %q", p.Name, f.Name, f.Digest)
		}
		names[f.Name] = true
	}
	answers := map[string]bool{}
	for _, a := range p.Answers {
		switch {
		case CheckFileName(a.Name) != nil:
			return CheckFileName(a.Name)
		case answers[a.Name]:
			return invalid("answers", "profile %s: duplicate answer file name %s", p.Name, a.Name)
		}
		answers[a.Name] = true
		if err := p.checkTemplate(level, "answers."+a.Name, a.Text, maxTemplate); err != nil {
			return err
		}
	}
	return nil
}

// CheckFileName validates the name of a profile's file.
func CheckFileName(name string) error {
	if !plain.ValidName(strings.ToLower(name)) {
		return invalid("name", "invalid file name %.80q: use up to 64 letters, digits, dots, dashes and underscores", name)
	}
	return nil
}

// checkKind requires the fields of the profile's kind, and no others.
func (p Profile) checkKind(level int) error {
	extra := ""
	switch {
	case p.Kind != ProfileKernel && (p.Kernel != nil || len(p.Initrds) > 0):
		extra = "kernel"
	case p.Kind != ProfileKernel && p.Args != "" && level < LevelConsent:
		extra = "kernel"
	case p.Kind != ProfileKernel && p.Kind != ProfileProgram && p.Args != "":
		return invalid("args", "profile %s: --args applies only to kernels and programs; for a script, put the arguments in the script", p.Name)
	case p.Kind != ProfileScript && p.Script != "":
		extra = "script"
	case p.Kind != ProfileScript && p.Kind != ProfileLoader && (level < LevelRacks || p.Kind != ProfileKernel) && len(p.Files) > 0:
		extra = "files"
	case p.Kind != ProfileProgram && (p.BIOS != nil || p.UEFI != nil):
		extra = "program"
	case p.Kind == ProfileProgram && len(p.Answers) > 0:
		extra = "answers"
	}
	if extra != "" {
		return invalid(extra, "profile %s: a %s profile does not support the %s field", p.Name, p.Kind, extra)
	}
	switch p.Kind {
	case ProfileLoader:
		return p.checkLoader()
	case ProfileKernel:
		if p.Kernel == nil {
			return invalid("kernel", "profile %s requires a kernel", p.Name)
		}
		if err := p.checkTemplate(level, "args", p.Args, maxArgs); err != nil {
			return err
		}
		if level < LevelRacks {
			return p.checkArgsLevel0()
		}
		return p.checkArgs()
	case ProfileScript:
		if !strings.HasPrefix(p.Script, "#!ipxe\n") {
			return invalid("script", "profile %s: an iPXE script must begin with the line #!ipxe", p.Name)
		}
		for i, r := range p.Script {
			if r != '\n' && r != '\t' && (r < ' ' || r > '~') {
				return invalid("script", "profile %s: invalid character %q at position %d in the script", p.Name, r, i+1)
			}
		}
		return p.checkTemplate(level, "script", p.Script, maxTemplate)
	case ProfileProgram:
		if p.BIOS == nil && p.UEFI == nil {
			return invalid("program", "profile %s requires a BIOS or UEFI program", p.Name)
		}
		if err := p.checkTemplate(level, "args", p.Args, maxArgs); err != nil {
			return err
		}
		return p.checkArgs()
	}
	return invalid("kind", "profile %s: unknown kind %q; use kernel, script or program", p.Name, p.Kind)
}

// checkArgs refuses a kernel's command line that no machine could be given.
func (p Profile) checkArgs() error {
	line, err := expand(p.Args, func(string) (string, error) { return "x", nil })
	if err == nil {
		_, err = KernelLine(line)
	}
	if err != nil {
		return invalid("args", "profile %s: invalid kernel command line: %v", p.Name, err)
	}
	return nil
}

// checkTemplate refuses a template that is malformed or uses an unknown variable.
func (p Profile) checkTemplate(level int, field, text string, most int) error {
	if len(text) > most {
		return invalid(field, "profile %s: %s is %d bytes, which exceeds the limit of %d", p.Name, field, len(text), most)
	}
	if level < LevelRacks {
		return p.checkTemplateLevel0(field, text)
	}
	_, err := expand(text, func(name string) (string, error) {
		if level >= LevelConsent {
			name, _ = diskVariable(name)
		}
		kind, file, _ := strings.Cut(name, ":")
		switch {
		case level >= LevelHosts && isRecordVariable(name):
		case level >= LevelHistory && isInstallVariable(name) && !p.Erases:
			return "", errors.New("the settings of an install are available only in profiles that erase disks")
		case level >= LevelHistory && isInstallVariable(name):
		case (kind == "file" || kind == "tree") && p.file(file) != nil:
		case kind == "file" || kind == "tree":
			return "", fmt.Errorf("the profile has no file %.64q", file)
		case strings.HasPrefix(name, "disk") && variables[name] != "" && !p.Erases:
			return "", errors.New("disk variables are available only in profiles that erase disks")
		case variables[name] == "":
			return "", fmt.Errorf(`unknown variable; valid variables are %s. For literal braces, write {{"{{"}}%.40s}}`, variableList(level), name)
		}
		return "x", nil
	})
	if err != nil {
		return invalid(field, "profile %s: %s: %v", p.Name, field, err)
	}
	return nil
}

// variableList lists the variables for an error message.
func variableList(level int) string {
	names := slices.Sorted(maps.Keys(variables))
	if level >= LevelHosts {
		names = append(names, slices.Sorted(maps.Keys(recordVariables()))...)
	}
	if level >= LevelHistory {
		names = append(names, slices.Sorted(maps.Keys(installVariables()))...)
	}
	return strings.Join(names, ", ") + ", file:NAME and tree:NAME"
}
