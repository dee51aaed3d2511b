package bmcsim

import (
	"net/http"
	"slices"
	"strings"
)

type bootRequest struct {
	Enabled string `json:"BootSourceOverrideEnabled"`
	Target  string `json:"BootSourceOverrideTarget"`
	Mode    string `json:"BootSourceOverrideMode"`
}

func (b *BMC) patch(path, ifMatch string, body request) answer {
	if b.everyOther("etag-race") || b.has("broken-etag") {
		b.version++
	}
	switch {
	case ifMatch == "" && b.has("needs-etag"):
		return refuse(http.StatusPreconditionRequired, "PreconditionRequired", "The request needs an If-Match header.")
	case ifMatch != "" && ifMatch != "*" && ifMatch != b.etag():
		return refuse(http.StatusPreconditionFailed, "PreconditionFailed", "The ETag does not match.")
	case isBIOSPath(path):
		return b.patchBIOS(path, body.all)
	case path == accountPath:
		return b.patchAccount(ifMatch, body)
	case path == protocolsPath && body.IPMI != nil:
		b.ipmiOff.Store(!body.IPMI.ProtocolEnabled)
	case body.Boot != nil:
		return b.patchBoot(path, *body.Boot)
	case body.IndicatorLED == "Blinking" && b.has("plain-light"):
		return refuse(http.StatusBadRequest, "PropertyValueNotInList", "The value Blinking is not acceptable for IndicatorLED.")
	case body.IndicatorLED != "" && path == systemPath && !b.has("chassis-light"):
		b.light = body.IndicatorLED != "Off"
	case body.LocationIndicatorActive != nil && path == chassisPath:
		b.light = *body.LocationIndicatorActive
	default:
		return refuse(http.StatusBadRequest, "PropertyUnknown", "The request has no property that can be written here.")
	}
	b.version++
	return done()
}

// bootPath is where the override can be written.
func (b *BMC) bootPath() string {
	switch {
	case b.has("boot-at-sd"):
		return systemPath + "/SD"
	case b.has("boot-at-settings"):
		return systemPath + "/Settings"
	}
	return systemPath
}

func (b *BMC) patchBoot(path string, boot bootRequest) answer {
	readOnly := func(property string) answer {
		return refuse(http.StatusBadRequest, "PropertyNotWritable", "The property "+property+" is read-only.")
	}
	switch {
	case b.has("override-fails"):
		return internalError()
	case path != b.bootPath() && b.has("boot-at-sd"):
		return refuse(http.StatusBadRequest, "OperationSupportedInFutureStateURI", "Boot properties have moved to the future state resource.")
	case path != b.bootPath():
		return readOnly("Boot")
	case (b.has("in-post") && b.config.Host.IsOn()) || b.everyOther("override-busy"):
		return refuse(http.StatusBadRequest, "UnableToModifyDuringSystemPOST", "The value cannot be changed during POST.")
	case boot.Mode != "" && (b.has("no-mode") || b.has("read-only-mode")):
		return readOnly("BootSourceOverrideMode")
	case boot.Target != "" && !slices.Contains(b.bootTargets(), boot.Target):
		return refuse(http.StatusBadRequest, "PropertyValueNotInList", "The boot target is not in the list of acceptable values.")
	}

	b.version++
	if boot.Mode != "" {
		b.modesNamed++
	}
	b.setOverride(override{
		futile:     (boot.Mode != "" && b.has("mode-is-a-job")) || (boot.Mode == "" && (b.has("insists-on-mode") || b.has("dell-with-ami"))),
		network:    boot.Target == "Pxe" && (boot.Enabled == "Once" || boot.Enabled == "Continuous"),
		target:     either(strings.HasSuffix(boot.Target, "Cd") && boot.Enabled != "Disabled", boot.Target, ""),
		persistent: boot.Enabled == "Continuous",
		uefi:       boot.Mode == "UEFI" || boot.Mode == "" && b.override.uefi && !b.has("needs-mode"),
	})
	if b.has("refused-but-set") {
		return readOnly("BootSourceOverrideMode")
	}
	return done()
}

func (b *BMC) resetTypes() []string {
	if b.has("button-only") {
		return []string{"ForceOff", "PushPowerButton"}
	}
	if b.has("no-shutdown") {
		return []string{"On", "ForceOff"}
	}
	if b.has("refuses-shutdown") {
		return []string{"On", "ForceOff", "GracefulShutdown"}
	}
	return []string{"On", "ForceOff", "GracefulShutdown", "ForceRestart", "PushPowerButton"}
}

func (b *BMC) reset(ifMatch, resetType string) answer {
	shutdown := resetType == "GracefulShutdown"
	switch {
	case ifMatch != "" && b.has("needs-etag"):
		return refuse(http.StatusPreconditionFailed, "PreconditionFailed", "An action has no ETag.")
	case !slices.Contains(b.resetTypes(), resetType) || (shutdown && b.has("refuses-shutdown")):
		return refuse(http.StatusBadRequest, "ActionParameterNotSupported", "The reset type is not supported.")
	case resetType == "On" && (b.config.Host.IsOn() || b.everyOther("on-conflict")):
		return refuse(http.StatusConflict, "ActionParameterValueConflict", "The server cannot be powered on in its current state.")
	case (shutdown && b.failsShutdown()) || (resetType == "On" && b.everyOther("on-fails")):
		return internalError()
	case shutdown && b.has("shutdown-forbidden"):
		return refuse(http.StatusForbidden, "InsufficientPrivilege", "This account may not do that.")
	case resetType == "On" && b.has("no-power"):
		return refuse(http.StatusBadRequest, "OperationFailed", "The power supplies give too little.")
	}
	action := map[string]func() error{
		"On":               b.powerOn,
		"ForceOff":         b.powerOff,
		"GracefulShutdown": b.shutDown,
		"ForceRestart":     b.restart,
		"PushPowerButton":  b.pushButton,
	}[resetType]
	if err := action(); err != nil {
		return refuse(http.StatusInternalServerError, "InternalError", err.Error())
	}
	if resetType == "PushPowerButton" && b.has("late-button") {
		return answer{status: http.StatusGatewayTimeout}
	}
	return done()
}
