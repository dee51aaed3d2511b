package bmc

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
)

// resource has the properties that the driver reads, of all kinds of Redfish resources.
type resource struct {
	Path     string `json:"-"` // at which it was read
	ETag     string `json:"@odata.etag"`
	Self     string `json:"@odata.id"`
	ID, Name string

	// ServiceRoot
	Vendor, Product       string
	AccountService, Tasks link

	// AccountService and ManagerAccount
	Accounts link
	account

	// Collections
	Members     []link
	Count       int    `json:"Members@odata.count"`
	NextPage    string `json:"Members@odata.nextLink"`
	OldNextPage string `json:"@odata.nextLink"`

	// ComputerSystem; the lights are also on Chassis
	UUID, SerialNumber, SKU string
	Manufacturer, Model     string
	Status                  struct{ Health, HealthRollup string }
	EthernetInterfaces      link
	SystemType, PowerState  string
	BiosVersion             string
	Boot                    struct {
		bootOverride
		BootOptions link
		Targets     []string `json:"BootSourceOverrideTarget@Redfish.AllowableValues"`
	}
	VirtualMedia            link // also of a Manager
	IndicatorLED            string
	LocationIndicatorActive *bool
	Settings                struct{ SettingsObject link } `json:"@Redfish.Settings"`
	Links                   struct {
		Chassis, ManagedBy []link
		Sessions           link // of the ServiceRoot
		HostInterface      link // of an EthernetInterface
	}
	Actions struct {
		Reset  resetAction `json:"#ComputerSystem.Reset"`
		Insert action      `json:"#VirtualMedia.InsertMedia"`
		Eject  action      `json:"#VirtualMedia.EjectMedia"`
		Oem    map[string]action
	}

	Bios, Storage link // of a ComputerSystem
	BootProgress  struct{ LastState string }

	SecureBoot       link  // of a ComputerSystem
	SecureBootEnable *bool // of that resource

	// VirtualMedia
	MediaTypes       []string
	Image, ImageName string
	Inserted         bool

	// EthernetInterface
	MACAddress, PermanentMACAddress string

	// ActionInfo
	Parameters []struct {
		Name            string
		AllowableValues []string
	}

	// Task
	TaskState, TaskStatus string
	Messages              []message
	Oem                   struct {
		Dell    struct{ JobState, JobType string }
		Hpe, Hp hpeSystem
	}
	Payload struct{ TargetURI string }

	// Manager and its NetworkProtocol
	NetworkProtocol link
	IPMI            struct {
		ProtocolEnabled *bool
		Port            uint16
	}
}

// hpeSystem is what an iLO adds to a ComputerSystem.
type hpeSystem struct {
	PostState               string
	DeviceDiscoveryComplete struct{ DeviceDiscovery string }
	Links                   struct{ SmartStorage link }
}

// hpe also finds that of an iLO 4, which calls it Hp.
func (r resource) hpe() hpeSystem { return cmp.Or(r.Oem.Hpe, r.Oem.Hp) }

func readResource(body []byte) (resource, error) {
	var r resource
	err := json.NewDecoder(bytes.NewReader(body)).Decode(&r)
	if _, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		err = nil // a property of the wrong type counts as missing
	}
	return r, err
}

func (r *reply) resource(path string) (resource, error) {
	out, err := readResource(r.body)
	out.Path, out.ETag = path, cmp.Or(r.header.Get("ETag"), out.ETag)
	return out, err
}

type link struct {
	Path string `json:"@odata.id"`
}

type bootOverride struct {
	Enabled string `json:"BootSourceOverrideEnabled"`
	Target  string `json:"BootSourceOverrideTarget"`
	Mode    string `json:"BootSourceOverrideMode,omitempty"`
}

type action struct{ Target string }

type resetAction struct {
	Target string
	Types  []string `json:"ResetType@Redfish.AllowableValues"`
	Info   string   `json:"@Redfish.ActionInfo"`
}
