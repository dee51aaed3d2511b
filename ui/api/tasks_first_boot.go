package api

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/cloudinit"
	"github.com/lpmos/lpmos/ui/firstboot"
)

const noLogin = "no SSH key or password is set: you will not be able to log in unless the image has built-in credentials"

const mayEraseDisks = "the installed OS partitions or formats disks at its first boot, so any disk may be erased; " +
	"LPMOS cannot determine which disks are affected, and names such as /dev/sdb can change between boots"

// firstBootWarning is something that the installed system may ignore.
type firstBootWarning struct {
	text             string
	title            string // for reviews; the default is about the user data
	mayQuoteUserData bool
	mayQuoteNetwork  bool
	isFatal          bool
	part, line       int // of the user data; 0 if text names none
}

func userDataWarning(w cloudinit.Warning) firstBootWarning {
	return firstBootWarning{text: "user data, " + w.Text, mayQuoteUserData: true, isFatal: w.IsFatal, part: w.Part, line: w.Line}
}

func networkWarning(text string) firstBootWarning {
	return firstBootWarning{title: "Check the network configuration", mayQuoteNetwork: true, text: "network configuration, " + text}
}

func warningTexts(warnings []firstBootWarning) (texts []string) {
	for _, w := range warnings {
		texts = append(texts, w.text)
	}
	return texts
}

// firstBootCheck holds what is wrong with a spec's first-boot files. They are parsed once, however many
// machines get them.
type firstBootCheck struct {
	warnings  []firstBootWarning
	err       error // what the installed system cannot use
	network   networkFile
	overrides cloudinit.Overrides
	hasKeys   bool
	storage   bool // a mirror or data disks
	system    wire.Configurer
	discarded string // the warning of user data that cloud-init is known to discard

	hasNetwork bool // settings or a file

	isInstaller  bool // a profile writes the OS, so nothing else is set
	takesKeys    bool // the image does; the plan warns of the others
	mayGiveLogin bool // the user data may
	formatsDisks bool // the user data may erase disks that the plan leaves alone

	userData     string
	required     cloudinit.Required
	missing      []string        // of those; set by withPlan
	loginWithout map[string]bool // caches mayGiveLogin by the missing variables, for the rows of a batch
}

func (c firstBootCheck) lacksLogin() bool { return c.takesKeys && !c.hasKeys && !c.mayGiveLogin }

func (c firstBootCheck) mayUseCloudInit() bool {
	return c.system == wire.ConfigCloudInit || c.system == ""
}

func checkFirstBoot(sp fleet.Spec, system wire.Configurer) (c firstBootCheck) {
	if !sp.NeedsImage() { // the planner checks what reaches an installer
		c.isInstaller = sp.Profile != ""
		return c
	}
	c.warnings, c.err = firstBoot(sp.UserData, sp.NetworkConfig)
	c.network = readNetworkFile(sp.NetworkConfig)
	c.overrides, c.hasKeys = cloudinit.OverridesOf(sp.UserData), len(sp.SSHKeys) > 0
	c.storage = sp.Mirror || len(sp.Data) > 0
	for _, text := range systemWarnings(sp, system) {
		c.warnings = append(c.warnings, firstBootWarning{text: text})
	}
	diskKeys := firstboot.DiskKeys(sp.UserData)
	c.formatsDisks = len(diskKeys) > 0
	if c.formatsDisks {
		c.warnings = append(c.warnings, firstBootWarning{title: "User data may erase any disk",
			text: "user data, " + c.overrides.PlaceOfKey(diskKeys[0]) + strings.Join(diskKeys, " and ") + ": " + mayEraseDisks})
	}
	c.system = system
	if text := c.overrides.Discarded(system == wire.ConfigCloudInit); text != "" && c.mayUseCloudInit() {
		c.discarded = userDataWarning(cloudinit.Warning{Text: text}).text
	}
	for _, w := range c.warnings {
		if w.isFatal {
			c.discarded = w.text
		}
	}
	c.hasNetwork = sp.Network != nil || sp.NetworkConfig != ""
	c.takesKeys = !system.Talos() && !system.Silent()
	c.mayGiveLogin = cloudinit.MayGiveLogin(sp.UserData)
	c.userData = sp.UserData
	c.required = cloudinit.RequiredBy(sp.UserData)
	c.loginWithout = map[string]bool{}
	return c
}

// withPlan accounts for the templates that cloud-init discards or garbles because the plan lacks a value. p may be nil.
func (c firstBootCheck) withPlan(p *wire.Plan) firstBootCheck {
	if p != nil {
		c.missing = c.required.MissingFrom(p.FirstBoot.Values)
	}
	if len(c.missing) == 0 {
		return c
	}
	names := strings.Join(c.missing, ", ")
	_, cached := c.loginWithout[names]
	if !cached {
		c.loginWithout[names] = cloudinit.MayGiveLogin(c.userData, c.missing...)
	}
	c.mayGiveLogin = c.loginWithout[names]
	text := fmt.Sprintf("the template cannot be filled in because the machine has no value for %.200q; "+
		"set a value, or add a default to the template", names)
	if !planner.IsVariable(c.missing[0]) {
		text = fmt.Sprintf("the template cannot be filled in because %.60q is not a variable; "+
			"the available variables are %s and labels.KEY", c.missing[0], planner.VariableNames)
	}
	warning := userDataWarning(cloudinit.Warning{Text: c.overrides.PlaceOfVariable(c.missing[0]) + text})
	c.warnings = append(slices.Clip(c.warnings), warning)
	if c.mayUseCloudInit() {
		c.discarded = warning.text
	}
	return c
}

// on adds what follows from a machine and the host name that is asked for it, if any. m may be nil.
func (c firstBootCheck) on(m *fleet.Machine, hostname string) ([]firstBootWarning, error) {
	warnings := slices.Clip(c.warnings)
	if c.lacksLogin() {
		warnings = append(warnings, firstBootWarning{title: "No SSH key or password", text: noLogin})
	}
	given := cloudinit.Given{Hostname: hostname, Keys: c.hasKeys, Storage: c.storage}
	if m != nil {
		given.Hostname = cmp.Or(hostname, m.Name)
	}
	for _, w := range c.overrides.Warnings(given) {
		warnings = append(warnings, userDataWarning(cloudinit.Warning{Text: w}))
	}
	if c.err != nil || m == nil {
		return warnings, c.err
	}
	found, err := c.network.checkOn(m, hostname)
	if err != nil {
		return warnings, err
	}
	for _, w := range found {
		if !slices.Contains(warnings, networkWarning(w)) {
			warnings = append(warnings, networkWarning(w))
		}
	}
	return warnings, nil
}

// firstBoot checks the user data and the network configuration.
func firstBoot(userData, network string) (warnings []firstBootWarning, err error) {
	ofUserData, err := checkUserData(userData)
	if err != nil {
		p := fieldProblem("user_data", "user data, "+err.Error())
		p.Errors[0].Line = cloudinit.LineOf(err)
		return nil, p
	}
	for _, w := range append(ofUserData, cloudinit.LostCharacter(userData)...) {
		warnings = append(warnings, userDataWarning(w))
	}
	ofNetwork, err := firstboot.CheckNetwork(network)
	if err != nil {
		return nil, fieldProblem("network_config", "network configuration, "+err.Error())
	}
	for _, w := range cloudinit.LostCharacter(network) {
		ofNetwork = append(ofNetwork, w.Text)
	}
	for _, text := range ofNetwork {
		warnings = append(warnings, networkWarning(text))
	}
	return warnings, nil
}

// withoutQuotes rewords a fault of a machine's user data or network file for a place that viewers read.
func withoutQuotes(err error, m *fleet.Machine) error {
	p, isProblem := errors.AsType[*types.Problem](err)
	if !isProblem || len(p.Errors) == 0 {
		return err
	}
	file := map[string]string{"body.user_data": "user data", "body.network_config": "network configuration"}[p.Errors[0].Location]
	if file == "" {
		return err
	}
	return fmt.Errorf("the %s is invalid for machine %s; see the install review for details", file, m.Name)
}
