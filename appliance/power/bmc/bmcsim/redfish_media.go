package bmcsim

import (
	"cmp"
	"io"
	"net/http"
	"path"
	"slices"
	"strings"
)

const (
	importPath = managerPath + "/Actions/Oem/EID_674_Manager.ImportSystemConfiguration"
	dellTarget = "VCD-DVD"
)

func (b *BMC) mediaPath() string {
	return either(b.has("media-at-manager"), managerPath, systemPath) + "/VirtualMedia"
}

func (b *BMC) bootTargets() []string {
	if b.has("media-usb-cd") {
		return []string{"None", "Pxe", "Cd", "UsbCd"}
	}
	return []string{"None", "Pxe", "Cd"}
}

// addMedia adds to another resource what leads to the media.
func (b *BMC) addMedia(at string, body object) {
	if b.config.BootMedium != nil && at == path.Dir(b.mediaPath()) {
		body["VirtualMedia"] = b.link(b.mediaPath())
	}
	if at == managerPath && b.has("media-dell") {
		body["Actions"] = object{"Oem": object{"#OemManager.v1_4_0.OemManager.ImportSystemConfiguration": object{"target": importPath}}}
	}
}

// mediaResource has a floppy drive 0, and the CD drives 1 and 2.
func (b *BMC) mediaResource(at string) object {
	drives := []string{b.mediaPath() + "/0", b.mediaPath() + "/1", b.mediaPath() + "/2"}
	number := slices.Index(drives, at)
	switch {
	case at == b.mediaPath() && b.has("media-slot-1"):
		return b.collection(drives[0], drives[2], drives[1])
	case at == b.mediaPath() && b.has("empty-slot"):
		return b.collection(append([]string{b.mediaPath() + "/Blade2"}, drives...)...)
	case at == b.mediaPath():
		return b.collection(drives...)
	case number < 0:
		return nil
	case number == 0:
		return object{"MediaTypes": []string{"Floppy", "USBStick"}, "Inserted": false}
	}
	image := either(number == 2 && b.has("media-taken"), "http://files.invalid/firmware.iso", b.slots[number-1].url)
	drive := object{"MediaTypes": []string{"CD", "DVD"}, "Image": image, "Inserted": image != "", "WriteProtected": true}
	if !b.has("media-by-patch") {
		drive["Actions"] = object{
			"#VirtualMedia.InsertMedia": object{"target": at + "/Actions/VirtualMedia.InsertMedia"},
			"#VirtualMedia.EjectMedia":  object{"target": at + "/Actions/VirtualMedia.EjectMedia"},
		}
	}
	return drive
}

func (b *BMC) changeMedium(r *http.Request, at string, body request) answer {
	drive, action, _ := strings.Cut(strings.TrimPrefix(at, b.mediaPath()+"/"), "/Actions/VirtualMedia.")
	slot := map[string]*medium{"1": &b.slots[0], "2": &b.slots[1]}[drive]
	byPatch := b.has("media-by-patch")
	switch {
	case slot == nil, r.Method != either(byPatch, http.MethodPatch, http.MethodPost), drive == "1" && b.has("media-kvm-slot"):
		return refuse(http.StatusMethodNotAllowed, "ActionNotSupported", "This drive does not take that.")
	case b.has("media-no-licence"):
		return refuse(http.StatusBadRequest, "LicenseKeyRequired", "This feature has to be unlocked.")
	case byPatch && r.Header.Get("If-Match") != b.etag():
		return refuse(http.StatusPreconditionFailed, "PreconditionFailed", "The ETag does not match.")
	case body.all == nil && b.has("media-eject-body"):
		return refuse(http.StatusUnsupportedMediaType, "UnsupportedMediaType", "The request needs a body.")
	case action == "InsertMedia", byPatch && body.all["Inserted"] == true:
		return b.insert(slot, body)
	}
	*slot = medium{}
	return done()
}

func (b *BMC) insert(slot *medium, body request) answer {
	for _, name := range []string{"TransferProtocolType", "TransferMethod", "UserName"} {
		if b.has("media-asks-more") && body.all[name] == nil {
			return refuse(http.StatusBadRequest, "ActionParameterMissing", "The action needs the parameter "+name+".")
		}
	}
	isPlain := strings.HasSuffix(body.Image, ".iso") && !strings.ContainsAny(body.Image, "?=&") && len(body.Image) <= 128
	switch {
	case slot.url != "":
		return refuse(http.StatusBadRequest, "MaxVirtualMediaConnectionEstablished", "The drive is not empty.")
	case b.everyOther("media-fails"):
		return internalError()
	case b.has("media-image-only") && len(body.all) > 1:
		return refuse(http.StatusBadRequest, "ActionParameterUnknown", "The action has no such parameter.")
	case b.has("media-plain-url") && !isPlain:
		return refuse(http.StatusBadRequest, "PropertyValueFormatError", "The image's address has the wrong format.")
	case b.has("media-https-only"):
		return refuse(http.StatusBadRequest, "ResourceAtUriInUnknownFormat", "The format of "+body.Image+" is unknown.")
	case b.has("media-nfs-only"):
		return refuse(http.StatusBadRequest, "ActionParameterValueNotInList", "HTTP is no valid TransferProtocolType.")
	case b.has("media-stays-empty"):
		return done()
	}
	mounted, err := mount(body.Image)
	if err != nil || b.has("media-unreachable") {
		return refuse(http.StatusBadRequest, "CouldNotEstablishConnection", "There is no connection to "+body.Image+".")
	}
	*slot = mounted
	b.inserts++
	return done()
}

func (b *BMC) importSettings(xml string) answer {
	if !strings.Contains(xml, `"ServerBoot.1#BootOnce">Enabled<`) || !strings.Contains(xml, `"ServerBoot.1#FirstBootDevice">`+dellTarget+"<") {
		return refuse(http.StatusBadRequest, "ActionParameterValueFormatError", "These settings are not known.")
	}
	b.setOverride(override{target: dellTarget, uefi: b.config.UEFI})
	return done()
}

// discFor returns the ISO that the firmware boots with this boot override, or nil.
func (b *BMC) discFor(o override) *io.SectionReader {
	disc := b.slots[0]
	if !b.has("media-slot-1") {
		disc = cmp.Or(disc, b.slots[1])
	}
	target := either(b.has("media-dell"), dellTarget, either(b.has("media-usb-cd"), "UsbCd", "Cd"))
	if o.target != target || o.futile || !o.uefi || disc.url == "" || b.config.BootMedium == nil {
		return nil
	}
	return io.NewSectionReader(disc, 0, disc.size)
}
