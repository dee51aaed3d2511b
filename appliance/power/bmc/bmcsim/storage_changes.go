package bmcsim

import (
	"cmp"
	"net/http"
	"path"
	"slices"
	"strings"
)

// noAnswer is the status of a request whose connection is closed instead of answered.
const noAnswer = -1

// The callers of the methods in this file hold b.mu.

func (b *BMC) isVolumeChange(method, at string) bool {
	if b.config.RAID == nil {
		return false
	}
	isCreate := method == http.MethodPost && at == b.volumesPath()
	return isCreate || (method == http.MethodDelete && path.Dir(at) == b.volumesPath())
}

// changeVolumes records a POST or DELETE, and adds the faults to it.
func (b *BMC) changeVolumes(header http.Header, r *http.Request, body object) answer {
	change := volumeChange{request: len(b.storage.requests)}
	b.storage.requests = append(b.storage.requests, VolumeRequest{Method: r.Method})
	switch {
	case !b.authorized(r) || b.has("raid-unauthorized"):
		return refuse(http.StatusUnauthorized, "NoValidSession", "There is no valid session.")
	case b.has("raid-request-lost"):
		return answer{status: noAnswer}
	case b.storage.controller == ControllerMissing:
		return notFound()
	case b.has("raid-fails"), b.storage.controller == ControllerFailed:
		return internalError()
	}

	var problem string
	if r.Method == http.MethodPost {
		change.create, problem = b.volumeToCreate(body)
	} else {
		change.delete = path.Base(r.URL.Path)
		if b.volumeWithID(change.delete) < 0 {
			return notFound()
		}
		if body != nil {
			problem = "SYS029: a DELETE takes no body."
		}
	}
	if problem != "" {
		status := http.StatusBadRequest
		if b.config.Vendor == Lenovo {
			status = http.StatusInternalServerError
		}
		return refuse(status, "PropertyValueIncorrect", problem)
	}

	result := b.startVolumeChange(header, change, body)
	switch {
	case b.has("raid-answer-lost"):
		return answer{status: noAnswer}
	case b.has("raid-late-400"):
		return refuse(http.StatusBadRequest, "GeneralError", "The controller did not respond in time.")
	case b.has("raid-late-500"):
		return internalError()
	case b.has("raid-redirects"):
		header.Set("Location", r.URL.Path)
		return answer{status: http.StatusTemporaryRedirect}
	}
	return result
}

func (b *BMC) startVolumeChange(header http.Header, change volumeChange, body object) answer {
	switch {
	case b.config.Vendor == Dell:
		applyTime, _ := body["@Redfish.OperationApplyTime"].(string)
		return b.queueRAIDJob(header, change, applyTime)
	case !b.controllerIsUp():
		return refuse(http.StatusBadRequest, "ResourceNotReady", "The controller is not ready.")
	}
	b.applyVolumeChange(change)
	if change.delete != "" {
		return done()
	}
	created := b.storage.volumes[len(b.storage.volumes)-1]
	header.Set("Location", b.volumesPath()+"/"+created.ID)
	return answer{http.StatusCreated, b.volumeResource(created)}
}

// createProperties lists the properties that this BMC accepts in a POST.
func (b *BMC) createProperties() []string {
	const applyTime = "@Redfish.OperationApplyTime"
	m := b.storageModel()
	switch {
	case b.config.Vendor == HPE:
		return []string{"RAIDType", "Links", "DisplayName"}
	case b.config.Vendor == Lenovo:
		return []string{"RAIDType", "Links", "Name"}
	case m.bmcModel >= "17G": // iDRAC 10
		return []string{"RAIDType", "Links", "Name", applyTime}
	case m.bmcVersion < "4.40":
		return []string{"VolumeType", "Drives", "Name", applyTime}
	}
	return []string{"RAIDType", "Drives", "Name", applyTime}
}

func (b *BMC) volumeToCreate(body object) (v Volume, problem string) {
	for name := range body {
		if !slices.Contains(b.createProperties(), name) {
			return v, "The property " + name + " is not supported."
		}
	}
	v.Name, _ = cmp.Or(body["Name"], body["DisplayName"]).(string)
	if len(v.Name) > 15 || (v.Name == "" && b.config.Vendor == Lenovo) {
		return v, "The name must have 1 to 15 characters."
	}
	raidType, _ := body["RAIDType"].(string)
	v.Level = strings.TrimPrefix(raidType, "RAID")
	for level, volumeType := range volumeTypes {
		if body["VolumeType"] == volumeType {
			v.Level = level
		}
	}

	drives, _ := body["Drives"].([]any)
	if links, ok := body["Links"].(object); ok {
		drives, _ = links["Drives"].([]any)
	}
	for _, drive := range drives {
		bay := b.bayOf(drive)
		if bay < 0 || !b.drive(bay).works() || b.volumeInBay(bay) >= 0 || slices.Contains(v.Bays, bay) {
			return v, "A drive is missing, has failed or is in use."
		}
		v.Bays = append(v.Bays, bay)
		if b.drive(bay).HDD != b.drive(v.Bays[0]).HDD {
			return v, "The drives have different media types."
		}
	}
	if dataDrives(v.Level, len(v.Bays)) == 0 {
		return v, "The RAID level does not fit the number of drives."
	}
	return v, ""
}

func (b *BMC) bayOf(link any) int {
	properties, _ := link.(object)
	for bay := range b.storage.drives {
		if properties["@odata.id"] == b.drivePath(bay) {
			return bay
		}
	}
	return -1
}
