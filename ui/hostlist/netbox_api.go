package hostlist

import (
	"bytes"
	"cmp"
	"encoding/json"
	"net/netip"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// NetBoxDevice is a device as NetBox's API returns it.
type NetBoxDevice struct {
	ID                         int
	Name, Serial               string
	AssetTag                   string `json:"asset_tag"`
	Status                     struct{ Value string }
	Role, Site, Location, Rack struct{ Name string }
	Position                   json.Number
	Tags                       []struct{ Name, Slug string }
	PrimaryIP4                 NetBoxAddress `json:"primary_ip4"`
	PrimaryIP6                 NetBoxAddress `json:"primary_ip6"`
	OutOfBandIP                NetBoxAddress `json:"oob_ip"`
}

// NetBoxInterface is an interface as NetBox's API returns it, with the IP addresses that are assigned to it.
type NetBoxInterface struct {
	ID                  int
	Device              struct{ ID int }
	Name                string
	Type                struct{ Value string }
	Enabled             bool
	IsManagement        bool `json:"mgmt_only"`
	LAG, Parent, Bridge struct{ Name string }
	PrimaryMAC          string `json:"mac_address"`
	MACs                []struct {
		MAC string `json:"mac_address"`
	} `json:"mac_addresses"`

	Addresses []NetBoxAddress `json:"-"`
}

// NetBoxList turns devices from NetBox's API into a host list, because the responses for a large fleet far exceed
// MaxBytes. It refuses nothing, so that one bad device cannot stop the import of the others. The node checks each line.
type NetBoxList struct {
	// Devices describes the lines of the list, in order.
	Devices []NetBoxLine

	text bytes.Buffer
}

// NetBoxLine is what a line of a NetBoxList does not say about its device.
type NetBoxLine struct {
	ID       int
	Warnings []string
}

// Bytes returns the list, with one JSON object per line.
func (l *NetBoxList) Bytes() []byte { return l.text.Bytes() }

// Add appends a device.
func (l *NetBoxList) Add(device NetBoxDevice, interfaces []NetBoxInterface) error {
	host := device.row()
	addresses := newNetBoxAddresses(interfaces, &host)
	host.Address = addresses.ofDevice(device.PrimaryIP4)
	host.Address6 = addresses.ofDevice(device.PrimaryIP6)
	host.BMC = ipOf(addresses.ofDevice(device.OutOfBandIP))
	host.dropBMCAsAddress()
	rows := make([]Row, len(interfaces))
	for i, nic := range interfaces {
		rows[i] = nic.row(&host, addresses.ofInterface(nic))
	}
	if len(rows) > 0 {
		nics := joined(rows)
		host.fillFrom(nics)
		host.Warnings = append(host.Warnings, nics.Warnings...)
		host.dropBMCAsAddress()
	}
	delete(host.Labels, "status") // it has its own key
	l.Devices = append(l.Devices, NetBoxLine{ID: device.ID, Warnings: host.Warnings})
	return json.NewEncoder(&l.text).Encode(struct {
		Host
		// As single values, these count less toward maxExpanded.
		MACs   string `json:"macs,omitempty"`
		Labels string `json:"labels,omitempty"`

		Status   string `json:"netbox_status"`
		Unusable string `json:"netbox_unusable,omitempty"`
	}{host.Host, strings.Join(host.MACs, " "), joinLabels(host.Labels), device.Status.Value, strings.Join(host.Unusable, " ")})
}

func (d NetBoxDevice) row() Row {
	row := Row{Name: d.Name, Serial: d.Serial}
	labels := map[string]string{"site": d.Site.Name, "location": d.Location.Name, "rack": d.Rack.Name, "role": d.Role.Name,
		"unit": strings.TrimSuffix(d.Position.String(), ".0"), "asset-tag": d.AssetTag, "status": d.Status.Value}
	for key, value := range labels {
		if trim(value) != "" {
			row.label(key, trim(value))
		}
	}
	for _, tag := range d.Tags {
		row.addTags(netBoxTag(tag.Name, tag.Slug))
	}
	return row
}

// row returns the row that an export would have for the interface, and adds its warnings to the device.
func (nic NetBoxInterface) row(device *Row, addresses []string) Row {
	row := Row{netBox: netBoxInterface}
	row.nic.name = strings.ToLower(nic.Name)
	row.nic.bond = strings.ToLower(cmp.Or(nic.LAG.Name, nic.Parent.Name, nic.Bridge.Name))
	row.nic.isVirtual = isVirtualType(nic.Type.Value)
	row.nic.isManagement = nic.IsManagement
	row.nic.isDisabled = !nic.Enabled
	if !nic.Enabled {
		row.noteOutOfBandIP(device.Host, addresses)
		return row
	}
	for _, address := range addresses {
		prefix, _ := netip.ParsePrefix(address) // an invalid address fits neither case
		switch ip := prefix.Addr(); {
		case ip.Is4():
			row.Address = cmp.Or(row.Address, address)
		case ip.Is6() && !ip.IsLinkLocalUnicast():
			row.Address6 = cmp.Or(row.Address6, address)
		}
	}
	row.preferAddresses(device.Host, addresses)
	macs := []string{nic.PrimaryMAC}
	if nic.PrimaryMAC == "" {
		macs = nil
		for _, other := range nic.MACs {
			macs = append(macs, other.MAC)
		}
	}
	for _, text := range macs {
		mac, err := wire.ParseMAC(text)
		if err != nil {
			device.warn("a MAC of interface %.60q was skipped: %v", nic.Name, err)
			continue
		}
		row.MACs = append(row.MACs, mac)
	}
	return row
}
