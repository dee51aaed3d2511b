package bmc

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// BIOSEditor is a Driver that can read and change BIOS settings.
type BIOSEditor interface {
	BIOS(ctx context.Context) (BIOS, error)
	// BIOSJob searches the BMC's tasks, which takes a request for each.
	BIOSJob(ctx context.Context) JobState
	// BIOSRegistry describes the settings by name. It is empty if the BMC has no usable attribute registry.
	BIOSRegistry(ctx context.Context, b BIOS) map[string]BIOSAttribute
	// StageBIOS sends values that take effect at the next POST. A BMC may accept a value and then ignore it.
	StageBIOS(ctx context.Context, b BIOS, values map[string]any) error
}

// BIOS is a machine's settings, including secrets. Each value is a string, a json.Number, a bool or nil.
type BIOS struct {
	Model    string
	Current  map[string]any
	Pending  map[string]any // only the settings that wait for a POST
	InPOST   bool           // false if the BMC does not say
	Writable bool
	ListsAll bool // the pending resource is a copy of all settings
	IsIDRAC  bool // it applies pending values only in a job

	path, pendingPath, registry string
	needsApplyTime              bool
}

// dellActions are the settings that an iDRAC's registry does not mark as write-only, although they are.
var dellActions = lazyregexp.New(`^(WorkloadProfile|Set\w+OrderFqdd\d+|OneTime\w+|PowerCycleRequest)$`)

// IsAction reports whether the firmware is known to carry out a setting once, without keeping its value.
func (b BIOS) IsAction(name string) bool { return b.IsIDRAC && dellActions.MatchString(name) }

func (b BIOS) hasPending(values map[string]any) bool {
	for name, value := range values {
		pending, isPending := b.Pending[name]
		if !isPending || BIOSText(pending) != BIOSText(value) {
			return false
		}
	}
	return true
}

// BIOSText formats the value of a setting.
func BIOSText(value any) string {
	if value == nil {
		return ""
	}
	return fmt.Sprint(value)
}

type biosResource struct {
	Attributes        map[string]any
	AttributeRegistry string
	Settings          struct {
		SettingsObject      link
		SupportedApplyTimes []string
	} `json:"@Redfish.Settings"`
}

func (d *redfishDriver) BIOS(ctx context.Context) (BIOS, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	b, err := d.readBIOS(ctx)
	return b, d.explainBIOS(ctx, "return the BIOS settings", err)
}

func (d *redfishDriver) readBIOS(ctx context.Context) (BIOS, error) {
	system, err := d.get(ctx, d.system)
	if err != nil {
		return BIOS{}, err
	}
	current, err := d.readAttributes(ctx, system.Bios.Path)
	if err != nil {
		return BIOS{}, err
	}
	if len(current.Attributes) == 0 {
		return BIOS{}, &Error{Kind: KindRefused, Text: "the BMC reports no BIOS settings",
			Hint: "Some BMCs have them only after the machine's first POST. Otherwise, use the BIOS setup on the console."}
	}
	pendingPath := current.Settings.SettingsObject.Path
	pending, err := d.readAttributes(ctx, pendingPath)
	if err != nil {
		return BIOS{}, err
	}
	b := BIOS{
		Model: system.model(), Current: current.Attributes, Pending: map[string]any{}, Writable: pendingPath != "",
		InPOST: system.isInPOST(), ListsAll: len(pending.Attributes) >= len(current.Attributes),
		path: system.Bios.Path, pendingPath: pendingPath, registry: current.AttributeRegistry,
		needsApplyTime: slices.Contains(current.Settings.SupportedApplyTimes, "OnReset"),
		IsIDRAC:        d.isIDRAC(system),
	}
	// HPE and Lenovo list all settings as pending, so only differences count. An iDRAC lists only the changes,
	// and shows them as current before its job has ended.
	listsChanges := b.IsIDRAC && !b.ListsAll
	for name, value := range pending.Attributes {
		old, exists := b.Current[name]
		differs := value != nil && BIOSText(value) != BIOSText(old)
		if exists && (differs || listsChanges) {
			b.Pending[name] = value
		}
	}
	return b, nil
}

func (r resource) isInPOST() bool {
	return r.PowerState != "Off" && (slices.Contains(postStates, r.BootProgress.LastState) || r.hpe().PostState == "InPost")
}

var postStates = []string{"PrimaryProcessorInitializationStarted", "BusInitializationStarted",
	"MemoryInitializationStarted", "SecondaryProcessorInitializationStarted", "PCIResourceConfigStarted"}

// readAttributes returns no attributes for a missing resource. Some BMCs have a pending resource only while in use.
func (d *redfishDriver) readAttributes(ctx context.Context, path string) (r biosResource, err error) {
	if path == "" {
		return r, nil
	}
	err = d.getInto(ctx, path, &r)
	if isAbsent(err) && !needsLicense(err) {
		return r, nil
	}
	for name, value := range r.Attributes {
		switch value.(type) {
		case map[string]any, []any: // not a setting according to the schema, and it could hide a secret
			delete(r.Attributes, name)
		}
		if strings.Contains(name, "@") { // an annotation
			delete(r.Attributes, name)
		}
	}
	return r, err
}

func (d *redfishDriver) StageBIOS(ctx context.Context, b BIOS, values map[string]any) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	body := map[string]any{"Attributes": values}
	if b.needsApplyTime { // an iDRAC creates no job without it
		body["@Redfish.SettingsApplyTime"] = map[string]string{"ApplyTime": "OnReset"}
	}
	err := d.patch(ctx, b.pendingPath, body)
	if httpStatus(err) == http.StatusNotFound { // patch reads first, but the write may be what creates the resource
		_, err = d.send(ctx, http.MethodPatch, b.pendingPath, http.Header{"If-Match": {"*"}}, body)
	}
	// Supermicro links to /Bios/SD, but takes changes at /Bios.
	if isAbsent(err) || (notWritable(err) && strings.HasSuffix(b.pendingPath, "/SD")) {
		second := d.patch(ctx, b.path, body)
		if !isAbsent(second) {
			err = second
		}
	}
	if mentions(err, "SYS011") && b.hasPending(values) { // an iDRAC already has a job for them
		return nil
	}
	return d.explainBIOS(ctx, "change the BIOS settings", err)
}

var licenseWord = lazyregexp.New(`(?i)licen[sc]e`)

// needsLicense has to search the response, because vendors use their own message IDs and statuses.
func needsLicense(err error) bool {
	return httpStatus(err) != 0 && licenseWord.MatchString(err.Error())
}

// explainBIOS replaces the hints that suggest IPMI or a BMC restart, neither of which helps here.
func (d *redfishDriver) explainBIOS(ctx context.Context, what string, err error) error {
	if httpStatus(err) == 0 {
		return d.explain(ctx, what, err)
	}
	e := d.describe(what, err)
	switch {
	case needsLicense(err):
		return &Error{Kind: KindRefused, Text: "the BMC needs a license to " + what + ": " + d.words(err),
			Hint: "Install the license on the BMC, or use the BIOS setup on the console."}
	case mentions(err, "SYS011"):
		e.Hint = "Let the iDRAC's BIOS job finish, or delete it from the job queue before the next boot. Then repeat the change."
	case e.Kind == KindRefused && httpStatus(err) == http.StatusForbidden:
		e.Hint = "Give the account the Administrator role on the BMC, and check that its configuration is not locked."
	case e.Kind == KindRefused && notWritable(err):
		e.Hint = "Check whether the setting depends on another, and whether the BMC already has a BIOS job."
	}
	return e
}

// getInto is get for resources that have their own type.
func (s *redfishSession) getInto(ctx context.Context, link string, into any) error {
	return s.retryRead(ctx, func() error {
		answer, err := s.send(ctx, http.MethodGet, link, nil, nil)
		if err != nil {
			return err
		}
		return decodeResource(answer.body, into)
	})
}

// maxUnpacked limits a compressed resource.
const maxUnpacked = 8 << 20

// decodeResource keeps numbers exact. An iLO may compress its registries without being asked to.
func decodeResource(body []byte, into any) error {
	var content io.Reader = bytes.NewReader(body)
	if unpacked, err := gzip.NewReader(bytes.NewReader(body)); err == nil {
		content = io.LimitReader(unpacked, maxUnpacked)
	}
	decoder := json.NewDecoder(content)
	decoder.UseNumber()
	err := decoder.Decode(into)
	if _, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return nil // a property of the wrong type counts as missing
	}
	return err
}
