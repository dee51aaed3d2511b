package bmc

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// FirmwareReader is a Driver that can report firmware versions.
type FirmwareReader interface {
	// BMCVersion takes one request. The status must come from the same driver.
	BMCVersion(ctx context.Context, status Status) (string, error)
	// FirmwareInventory lists the running firmware. It takes a request for each component, which can be over 100.
	FirmwareInventory(ctx context.Context) (FirmwareInventory, error)
}

// FirmwareInventory is a machine's firmware, in the BMC's order.
type FirmwareInventory struct {
	Model      string
	Components []FirmwareComponent
}

// FirmwareComponent has a name that is the same on every machine of a model. Several components may share it.
type FirmwareComponent struct{ Name, Version string }

const maxFirmwareComponents = 500

// firmwareResource has the properties of all resources on the way to a version.
type firmwareResource struct {
	UpdateService, FirmwareInventory link
	FirmwareVersion                  string // of a Manager

	ID, Name, Version string // of a SoftwareInventory
	Status            struct{ State string }
}

var (
	// Images that are stored, but not running. HPE's IDs are mere positions, so its spare BIOS is known by name.
	spareImageID   = lazyregexp.New(`(?i)(^|[-_])(backup|golden|staging|pending)([-_]|$)`)
	spareImageName = lazyregexp.New(`(?i)^(redundant|backup) (system rom|bios|bmc)`)
	macInName      = lazyregexp.New(`(?i)( -)? ([0-9a-f]{2}:){5,}[0-9a-f]{2}`)
)

func (d *redfishDriver) BMCVersion(ctx context.Context, status Status) (string, error) {
	if status.manager == "" {
		return "", nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	var manager firmwareResource
	err := d.getInto(ctx, status.manager, &manager)
	return firmwareVersion(manager.FirmwareVersion), d.explain(ctx, "report its version", err)
}

func (d *redfishDriver) FirmwareInventory(ctx context.Context) (FirmwareInventory, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	inventory, err := d.readFirmwareInventory(ctx)
	if needsLicense(err) {
		return inventory, &Error{Kind: KindRefused, Text: "the BMC needs a license to list its firmware: " + d.words(err),
			Hint: "Install the license on the BMC, or run lpmos machine list --columns name,biosversion,bmcversion."}
	}
	return inventory, d.explain(ctx, "list its firmware", err)
}

func (d *redfishDriver) readFirmwareInventory(ctx context.Context) (FirmwareInventory, error) {
	system, err := d.get(ctx, d.system)
	if err != nil {
		return FirmwareInventory{}, err
	}
	links, err := d.firmwareLinks(ctx)
	if err != nil && !isAbsent(err) {
		return FirmwareInventory{}, err
	}
	inventory := FirmwareInventory{Model: system.model()}
	for _, link := range runningImages(links) {
		var image firmwareResource
		err := d.getInto(ctx, link, &image)
		if isAbsent(err) {
			continue
		}
		if err != nil { // a comparison would show the component as missing
			return FirmwareInventory{}, err
		}
		version := firmwareVersion(image.Version)
		isSpare := image.Status.State == "StandbySpare" || spareImageName.MatchString(image.Name)
		if name := image.componentName(); name != "" && version != "" && !isSpare && image.Status.State != "Absent" {
			inventory.Components = append(inventory.Components, FirmwareComponent{name, version})
		}
	}
	if len(inventory.Components) == 0 {
		return FirmwareInventory{}, &Error{Kind: KindRefused, Text: "the BMC has no firmware inventory",
			Hint: "For the BIOS and BMC versions, run lpmos machine list --columns name,biosversion,bmcversion."}
	}
	return inventory, nil
}

func (d *redfishDriver) firmwareLinks(ctx context.Context) ([]string, error) {
	var root, service firmwareResource
	if err := d.getInto(ctx, rootPath, &root); err != nil || root.UpdateService.Path == "" {
		return nil, err
	}
	if err := d.getInto(ctx, root.UpdateService.Path, &service); err != nil {
		return nil, err
	}
	links, more, err := d.members(ctx, service.FirmwareInventory.Path, maxFirmwareComponents)
	if err == nil && more {
		return nil, &Error{Kind: KindRefused, Hint: "Use the BMC's web interface.",
			Text: fmt.Sprintf("the BMC's firmware inventory is too long to read; it stopped after %d entries", len(links))}
	}
	return links, err
}

// runningImages saves the requests for images that their IDs rule out. An iDRAC lists a component up to four times:
// as Installed, Current, Previous and Available.
func runningImages(links []string) []string {
	isInstalled := func(link string) bool { return strings.HasPrefix(path.Base(link), "Installed-") }
	isDell := slices.ContainsFunc(links, isInstalled)
	return slices.DeleteFunc(links, func(link string) bool {
		return link == "" || (isDell && !isInstalled(link)) || spareImageID.MatchString(path.Base(link))
	})
}

func (r firmwareResource) componentName() string {
	if strings.EqualFold(r.Name, "Software Inventory") { // the name of every part of an NVIDIA baseboard
		return oneLine(cmp.Or(r.ID, r.Name))
	}
	return oneLine(macInName.ReplaceAllString(r.Name, ""))
}

// firmwareVersion is empty for the placeholders that BMCs give instead of a version.
func firmwareVersion(text string) string {
	version := oneLine(text)
	if slices.Contains([]string{"not present", "n/a", "na", "unknown", "none", "null", "-*", "-"}, strings.ToLower(version)) {
		return ""
	}
	return version
}

func (r resource) managerPath() string {
	if len(r.Links.ManagedBy) == 0 {
		return ""
	}
	return r.Links.ManagedBy[0].Path
}
