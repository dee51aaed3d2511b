package bmc

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// volumeDialect is a family of BMCs that take the same request for a new volume.
type volumeDialect int

const (
	oldIDRAC volumeDialect = iota + 1 // iDRAC 8, and iDRAC 9 before 4.40
	iDRAC9
	iDRAC10
	iLO
	xcc2
)

// raidController is a controller whose volumes can be changed.
type raidController struct {
	controllerLinks
	dialect    volumeDialect
	applyTimes []string // of an iDRAC
	raidTypes  []string // that an iLO allows for a new volume
}

type volumeCollection struct {
	ApplyTimes struct{ SupportedValues []string } `json:"@Redfish.OperationApplyTimeSupport"`
	Creation   struct {
		Capabilities []struct{ CapabilitiesObject link }
	} `json:"@Redfish.CollectionCapabilities"`
}

type managerResource struct {
	path                   string
	Model, FirmwareVersion string
	Links                  struct {
		Oem struct{ Dell struct{ DellJobService link } }
	}
}

const hintVendorTool = "Change the volumes in the BMC's web interface or in the controller's setup utility, then reboot the machine."

func errUnsupported(what, hint string) error {
	return &Error{Kind: KindRefused, Text: "LPMOS cannot change volumes on " + what, Hint: hint, Lasting: true}
}

func (d *redfishDriver) readManager(ctx context.Context, system resource) (manager managerResource, err error) {
	if len(system.Links.ManagedBy) == 0 {
		return manager, nil
	}
	manager.path = system.Links.ManagedBy[0].Path
	err = d.getInto(ctx, manager.path, &manager)
	return manager, err
}

func (d *redfishDriver) readRAIDController(ctx context.Context, links controllerLinks) (raidController, error) {
	c := raidController{controllerLinks: links}
	if links.smartStorage {
		return c, errUnsupported("a Smart Array that its iLO shows only in the SmartStorage model",
			"Update the iLO and controller firmware, or use HPE Smart Storage Administrator.")
	}
	system, err := d.get(ctx, d.system)
	if err != nil {
		return c, err
	}
	manager, err := d.readManager(ctx, system)
	if err != nil {
		return c, err
	}
	c.dialect, err = d.dialectOf(system, manager)
	if err != nil {
		return c, err
	}
	if links.collection == "" {
		return c, errUnsupported("a controller for which the BMC has no volume collection", hintVendorTool)
	}
	var volumes volumeCollection
	if err := d.getInto(ctx, links.collection, &volumes); err != nil {
		return c, err
	}
	c.applyTimes = volumes.ApplyTimes.SupportedValues
	if c.dialect == iLO {
		c.raidTypes, err = d.readILOCapabilities(ctx, system, links, volumes)
	}
	return c, err
}

var (
	dellGeneration = lazyregexp.New(`^(\d\d)G\b`)  // 15G Monolithic
	iLOGeneration  = lazyregexp.New(`^iLO (\d+)$`) // iLO 6
	bmcRelease     = lazyregexp.New(`(\d+)\.(\d\d)`)
)

// numberIn joins the groups of digits that a pattern finds, so that release 4.40 is 440. It returns 0 if there are none.
func numberIn(match []string) int {
	if match == nil {
		return 0
	}
	number, _ := strconv.Atoi(strings.Join(match[1:], "")) // too many digits give the largest number
	return number
}

func (d *redfishDriver) dialectOf(system resource, manager managerResource) (volumeDialect, error) {
	dell := numberIn(dellGeneration.FindStringSubmatch(manager.Model))
	hpe := numberIn(iLOGeneration.FindStringSubmatch(manager.Model))
	release := numberIn(bmcRelease.FindStringSubmatch(manager.FirmwareVersion))
	isIDRAC := system.isDell() && dell > 0 && release > 0
	switch {
	case isIDRAC && dell >= 17:
		return iDRAC10, nil
	case isIDRAC && dell >= 14 && release >= 440:
		return iDRAC9, nil
	case isIDRAC:
		return oldIDRAC, nil
	case hpe == 5 && release < 260:
		return 0, errUnsupported("an iLO 5 older than 2.60", "Update the iLO firmware, or use HPE Smart Storage Administrator.")
	case hpe >= 5:
		return iLO, nil
	case strings.EqualFold(manager.Model, "Lenovo XClarity Controller 2"):
		return xcc2, nil
	case strings.EqualFold(manager.Model, "Lenovo XClarity Controller"):
		return 0, errUnsupported("a first-generation XClarity Controller, which may choose the drives itself", hintVendorTool)
	}
	name := d.target.clean(system.Manufacturer + " " + manager.Model)
	return 0, errUnsupported(fmt.Sprintf("this BMC (%s); it supports Dell iDRAC, HPE iLO 5 or later, and Lenovo XCC2",
		cmp.Or(name, "unknown vendor")), hintVendorTool)
}

// readILOCapabilities returns the RAID types for a new volume. A controller without capabilities is read-only.
func (d *redfishDriver) readILOCapabilities(ctx context.Context, system resource, links controllerLinks,
	volumes volumeCollection) ([]string, error) {
	storage, err := d.get(ctx, links.storage)
	discovery := system.hpe().DeviceDiscoveryComplete.DeviceDiscovery
	switch {
	case err != nil:
		return nil, err
	case strings.Contains(storage.Name, "NS204i"):
		return nil, errUnsupported("an HPE NS204i, whose mirror is fixed", "Install on its existing volume, or choose another controller.")
	case discovery != "" && discovery != "vMainDeviceDiscoveryComplete":
		return nil, errStorageStarting()
	case len(volumes.Creation.Capabilities) == 0:
		return nil, errUnsupported("a controller that its iLO shows as read-only",
			"Update the controller firmware, or use HPE Smart Storage Administrator.")
	}
	var capabilities struct {
		RAIDTypes []string `json:"RAIDType@Redfish.AllowableValues"`
	}
	err = d.getInto(ctx, volumes.Creation.Capabilities[0].CapabilitiesObject.Path, &capabilities)
	if isAbsent(err) { // the link alone shows that volumes can be created, and the controller lists its levels too
		return nil, nil
	}
	return capabilities.RAIDTypes, err
}

// createBody omits CapacityBytes, because an iLO rejects computed maximums and a BOSS rejects any size.
func (c raidController) createBody(level string, drives []link) (map[string]any, error) {
	raidType := "RAID" + level
	body := map[string]any{"RAIDType": raidType, "Links": map[string]any{"Drives": drives}}
	// It has at most 15 characters, and differs between the volumes of a controller.
	name := fmt.Sprintf("lpmos_%04x", uint16(crc32.ChecksumIEEE([]byte(drives[0].Path))))
	switch c.dialect {
	case iLO:
		if len(c.raidTypes) > 0 && !slices.Contains(c.raidTypes, raidType) {
			return nil, &Error{Kind: KindRefused, Text: "the controller does not allow a new RAID " + level + " volume",
				Hint: "Choose another level."}
		}
		body["DisplayName"] = name
		return body, nil
	case xcc2:
		body["Name"] = name
		return body, nil
	case iDRAC9:
		body = map[string]any{"RAIDType": raidType, "Drives": drives}
	case oldIDRAC:
		volumeType := volumeTypeOf(level)
		if volumeType == "" {
			return nil, &Error{Kind: KindRefused, Text: "an iDRAC older than 4.40 cannot create RAID " + level + " over Redfish",
				Hint: "Choose another level, update the iDRAC firmware, or create the volume in its web interface."}
		}
		body = map[string]any{"VolumeType": volumeType, "Drives": drives}
	}
	// A job that runs at once is preferred, because a staged job would run at any later boot.
	for _, applyTime := range []string{"Immediate", "OnReset"} {
		if slices.Contains(c.applyTimes, applyTime) {
			body["@Redfish.OperationApplyTime"] = applyTime
			break
		}
	}
	return body, nil
}

func volumeTypeOf(level string) string {
	for volumeType, itsLevel := range levelsByVolumeType() {
		if itsLevel == level {
			return volumeType
		}
	}
	return ""
}
