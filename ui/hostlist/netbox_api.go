package hostlist

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
)

// NetBoxList turns devices from NetBox's API into a host list. It reads each device and its interfaces as their JSON
// exports would be read, and writes only the result, because the responses for a large fleet far exceed MaxBytes.
type NetBoxList struct {
	// Devices describes the lines of the list, in order.
	Devices []NetBoxDevice

	text                bytes.Buffer
	devices, interfaces *reader
}

// NetBoxDevice is what a line of a NetBoxList does not say about its device.
type NetBoxDevice struct {
	ID       int
	Warnings []string
}

// NetBoxInterface is an interface as the API returns it, with the IP addresses that are assigned to it.
type NetBoxInterface struct {
	JSON      []byte
	Addresses []string
}

// NewNetBoxList returns an empty list.
func NewNetBoxList() *NetBoxList {
	l := &NetBoxList{devices: newReader(Options{}), interfaces: newReader(Options{})}
	l.devices.Format, l.interfaces.Format = "json", "json"
	return l
}

// Bytes returns the list, with one JSON object per line.
func (l *NetBoxList) Bytes() []byte { return l.text.Bytes() }

// Add appends a device, given as the API returns it.
func (l *NetBoxList) Add(id int, device []byte, interfaces []NetBoxInterface) error {
	host, err := l.devices.readNetBoxObject(netBoxDevice, device)
	if err != nil {
		return fmt.Errorf("device %d: %w", id, err)
	}
	l.interfaces.hostNamed = func(string) Host { return host.Host }
	rows := make([]Row, 0, len(interfaces))
	for _, nic := range interfaces {
		addresses := node{key: "ip_addresses", text: strings.Join(nic.Addresses, " ")}
		row, err := l.interfaces.readNetBoxObject(netBoxInterface, nic.JSON, addresses)
		if err != nil {
			return fmt.Errorf("an interface of device %d: %w", id, err)
		}
		rows = append(rows, row)
	}
	if len(rows) > 0 {
		nics := joined(rows)
		host.fillFrom(nics)
		host.Warnings = append(host.Warnings, nics.Warnings...)
		host.dropBMCAsAddress()
	}

	status := host.Labels["status"]
	delete(host.Labels, "status")
	l.Devices = append(l.Devices, NetBoxDevice{ID: id, Warnings: host.Warnings})
	return json.NewEncoder(&l.text).Encode(struct {
		Host
		// As single values, these count less toward maxExpanded.
		MACs   string `json:"macs,omitempty"`
		Labels string `json:"labels,omitempty"`
		Status string `json:"netbox_status"`
	}{host.Host, strings.Join(host.MACs, " "), joinLabels(host.Labels), status})
}

// readNetBoxObject reads one JSON object with some more keys, and keeps nothing of it.
func (r *reader) readNetBoxObject(kind netBoxKind, data []byte, more ...node) (Row, error) {
	r.Rows, r.expanded, r.nameless = r.Rows[:0], 0, 0
	object, err := (&jsonParser{reader: r, text: string(data), line: 1}).value(0)
	if err != nil {
		return Row{}, err
	}
	object.children = append(object.children, more...)
	r.readEntry(object, "")
	if len(r.Rows) != 1 || r.Rows[0].netBox != kind {
		return Row{}, cmp.Or(r.overLimit, errors.New("the response lacks fields that NetBox 4 has"))
	}
	row := r.Rows[0]
	if row.Problem != "" && r.nameless == 0 { // an interface may still identify a nameless device
		return Row{}, fmt.Errorf("%s: %s", row.Column, row.Problem)
	}
	return row, nil
}
