package imagecmd

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/lpmos/lpmos/agent/plain/yamlfile"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/answers"
	"github.com/lpmos/lpmos/images/installer"
)

// profile add refuses an installer that is known to fail. An option that seems to have no effect only gets a warning,
// because LPMOS cannot know everything that a foreign installer fetches.

// builtInInstaller is what --from-iso or --from-debian brings. For other sources it is empty.
type builtInInstaller struct {
	installer.Installer
	files   []fleet.AnswerFile
	hasKeys bool
	// incomplete says why the built-in answers cannot install, should the user's files not replace them.
	incomplete error
}

// profileReview finds what a new profile will not do although its options ask for it.
type profileReview struct {
	*profileFiles
	flags    *pflag.FlagSet
	request  *fleet.Profile
	own      []fleet.AnswerFile
	used     []fleet.AnswerFile
	text     string // all templates that are in use, without comments
	warnings []string
	failures []string
}

func (f *profileFiles) review(flags *pflag.FlagSet, w *fleet.Profile, own []fleet.AnswerFile) (warnings, failures []string) {
	r := &profileReview{profileFiles: f, flags: flags, request: w, own: own}
	r.used = w.AsRead(nil).Answers
	r.text = w.Args + "\n" + w.Script
	for _, a := range r.used {
		r.text += "\n" + a.Text
	}
	r.text = answers.WithoutCommentLines(r.text)
	r.checkFlagValues()
	r.checkInstallerFlags()
	r.checkBootFlags()
	r.checkFiles()
	r.checkTemplates()
	r.checkAutoinstall()
	return r.warnings, r.failures
}

func (r *profileReview) fail(format string, args ...any) {
	r.failures = append(r.failures, fmt.Sprintf(format, args...))
}

func (r *profileReview) warn(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if !slices.Contains(r.warnings, text) {
		r.warnings = append(r.warnings, text)
	}
}

func (r *profileReview) checkFlagValues() {
	r.flags.Visit(func(flag *pflag.Flag) {
		if flag.Value.Type() == "string" && flag.Value.String() == "" {
			r.warn("--%s is empty and has no effect", flag.Name)
		}
	})
}

// checkInstallerFlags checks the flags that only fill in the built-in answer file.
func (r *profileReview) checkInstallerFlags() {
	main := r.builtIn.Main
	var reason string
	switch {
	case main == "":
		reason = "it applies only to --from-iso and --from-debian"
	case indexOfAnswer(r.own, main) >= 0:
		reason = "LPMOS does not modify the --answer file; add the setting to that file"
	case indexOfAnswer(r.used, main) < 0:
		reason = "--args does not point the installer to the built-in " + main + "; add the setting to your own answer file"
	default:
		r.checkBuiltInAnswers()
		return
	}
	for _, name := range []string{"ssh-keys", "root-password", "mirror"} {
		if r.flags.Changed(name) {
			r.warn("--%s has no effect: %s", name, reason)
		}
	}
}

func (r *profileReview) checkBuiltInAnswers() {
	if r.flags.Changed("mirror") && !r.builtIn.TakesMirror {
		r.warn("--mirror has no effect: this installer uses the packages on the ISO")
	}
	if len(r.keyFiles) > 0 && !r.builtIn.hasKeys {
		r.warn("--ssh-keys has no effect: no keys found in %q", r.keyFiles)
	}
	if r.builtIn.incomplete != nil {
		r.fail("no --answer replaces the built-in %s, and %v", r.builtIn.Main, r.builtIn.incomplete)
	}
}

// checkBootFlags checks the flags that replace a part of an installer.
func (r *profileReview) checkBootFlags() {
	if r.fromISO != "" && r.flags.Changed("kernel") && !r.flags.Changed("initrd") {
		r.warn("with --kernel, the ISO's initramfs is not used; specify --initrd too")
	}
	given := map[string]bool{}
	for _, arg := range strings.Fields(r.request.Args) {
		key, _, _ := strings.Cut(strings.Trim(arg, `"`), "=")
		given[key] = true
	}
	var lost []string
	for _, arg := range strings.Fields(r.builtIn.Args) {
		key, _, _ := strings.Cut(arg, "=")
		if !given[key] {
			lost = append(lost, arg)
		}
	}
	if len(lost) > 0 {
		r.warn("--args replaces the installer's entire command line, so these arguments are missing: %s", strings.Join(lost, " "))
	}
}

func (r *profileReview) checkFiles() {
	for i, a := range r.own {
		switch {
		case indexOfAnswer(r.own[i+1:], a.Name) >= 0:
			r.warn("--answer %q has no effect: a later file is also named %s; rename one of them", r.answers[i], a.Name)
		case indexOfAnswer(r.used, a.Name) < 0:
			r.warn("--answer %q has no effect: nothing refers to it; its URL is {{answers}}%s", r.answers[i], a.Name)
		}
	}
	for _, path := range r.files {
		name := storedName(path)
		isInstaller := r.sources[path] != ""
		if !isInstaller && !mentions(r.text, "file:"+name) && !mentions(r.text, "tree:"+name) {
			r.warn("--file %q has no effect: nothing refers to it; its URL is {{file:%s}}", path, name)
		}
	}
}

var (
	upVariable = regexp.MustCompile(`\{\{\s*up\s*\}\}`)
	// userDataVariable matches a variable in the notation of user data, which a profile leaves as it is.
	userDataVariable = regexp.MustCompile(`\{\{\s*(labels|lpmos|ds\.meta_data\.lpmos)\.[\w.-]{1,64}\s*\}\}`)
	anyVariable      = regexp.MustCompile(`\{\{[^}\n]*\}\}`)
	autoinstallKey   = regexp.MustCompile(`(?m)(^|\{)\s*["']?autoinstall["']?\s*:`)
)

func (r *profileReview) checkTemplates() {
	for _, name := range answers.URLs(r.text) {
		if name != "" && !strings.Contains(name, "{") && indexOfAnswer(r.request.Answers, name) < 0 {
			r.warn("a template refers to {{answers}}%.64s, but the profile has no such file; add it with --answer", name)
		}
	}
	if r.request.Erases && len(r.own) > 0 && !upVariable.MatchString(r.text) {
		r.warn("no answer file uses {{up}}, so LPMOS cannot detect when the install finishes; " +
			"configure the new OS to run: curl -X POST {{up}}")
	}
	foreign := userDataVariable.FindString(r.text)
	if foreign != "" {
		r.warn("%q will not be substituted; boot profiles use variables such as {{gateway}} and {{label:KEY}}", foreign)
	}
}

// sampleValue stands for a variable. Keys and network settings are YAML themselves, so they need their real form.
func sampleValue(braces string) string {
	kind, format, _ := strings.Cut(strings.Trim(braces, "{ }"), ":")
	var text string
	switch kind { // the node refuses an unknown format
	case "keys":
		text, _ = answers.Keys(format, []string{"ssh-ed25519 AAAA"})
	case "network":
		text, _ = answers.Network(format, wire.Link{DHCP: true, MAC: "52:54:00:00:00:01"}, "x")
	}
	return cmp.Or(text, "x")
}

// checkAutoinstall finds a file that Ubuntu's installer would ignore.
func (r *profileReview) checkAutoinstall() {
	i := indexOfAnswer(r.own, "user-data")
	if i < 0 || !slices.Contains(strings.Fields(r.request.Args), "autoinstall") {
		return
	}
	text := anyVariable.ReplaceAllStringFunc(r.own[i].Text, sampleValue)
	start := strings.ToLower(strings.TrimSpace(text))
	for _, header := range []string{"#include", "## template:", "#cloud-config-archive", "content-type:", "mime-version:"} {
		if strings.HasPrefix(start, header) {
			return
		}
	}
	const ignored = "the installer will ignore --answer %q and prompt on the console: "
	_, fault := yamlfile.Parse(text)
	switch {
	case fault != nil:
		r.fail(ignored+"line %d is not valid YAML: %s", r.answers[i], fault.Line, fault.Text)
	case !strings.HasPrefix(start, "#cloud-config"):
		r.fail(ignored+"its first line must be #cloud-config", r.answers[i])
	case !autoinstallKey.MatchString(text):
		r.fail(ignored+"its settings must be under the autoinstall key", r.answers[i])
	}
}
