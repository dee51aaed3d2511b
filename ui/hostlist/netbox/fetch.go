package netbox

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/lpmos/lpmos/ui/hostlist"
)

const (
	devicesPath    = "dcim/devices/"
	interfacesPath = "dcim/interfaces/"
	addressesPath  = "ipam/ip-addresses/"

	// NetBox ignores the fields that its version lacks.
	deviceFields    = "id,name,serial,asset_tag,status,role,site,location,rack,position,tags,primary_ip4,primary_ip6,oob_ip"
	interfaceFields = "id,device,name,type,enabled,mgmt_only,lag,parent,bridge,mac_address,mac_addresses"
	addressFields   = "id,address,status,role,nat_inside,nat_outside,assigned_object_id"

	pageSize = 1000
	// devicesPerRequest keeps a request line below gunicorn's limit of 4,094 bytes.
	devicesPerRequest = 100
	// maxObjects ends a list that never does.
	maxObjects = 100_000
)

// ErrChanged means that the pages of a list do not fit together.
var ErrChanged = errors.New("the list changed while it was being read, or a proxy returned the wrong page; try again")

// IgnoredFilterError names a filter that does not narrow the list of devices, whatever its value.
type IgnoredFilterError struct{ Name string }

func (e *IgnoredFilterError) Error() string {
	return fmt.Sprintf("NetBox ignores the filter %q, so it would select every device; "+
		"use a filter of NetBox's device API, such as role, site, status, tag or rack_id", e.Name)
}

type ipAddress struct {
	hostlist.NetBoxAddress
	ID          int
	InterfaceID int `json:"assigned_object_id"`
}

// Fetch returns all devices that match the filters, or an error if any request fails.
func (c *Client) Fetch(ctx context.Context, filters url.Values) (*hostlist.NetBoxList, error) {
	defer c.http.CloseIdleConnections()
	if err := c.checkFilters(ctx, filters); err != nil {
		return nil, err
	}
	devices, err := listAll(ctx, c, devicesPath, filters, deviceFields, func(d hostlist.NetBoxDevice) int { return d.ID })
	if err != nil {
		return nil, err
	}
	if len(devices) == 0 {
		return nil, errors.New("no device matches the filters; check them, and the permissions of the token's user")
	}
	list := &hostlist.NetBoxList{}
	for batch := range slices.Chunk(devices, devicesPerRequest) {
		interfaces, err := c.interfacesOf(ctx, batch)
		if err != nil {
			return nil, err
		}
		for _, device := range batch {
			if err := list.Add(device, interfaces[device.ID]); err != nil {
				return nil, err
			}
		}
	}
	return list, nil
}

// interfacesOf returns interfaces by device ID.
func (c *Client) interfacesOf(ctx context.Context, devices []hostlist.NetBoxDevice) (map[int][]hostlist.NetBoxInterface, error) {
	filter := url.Values{}
	for _, device := range devices {
		filter.Add("device_id", strconv.Itoa(device.ID))
	}
	interfaces, err := listAll(ctx, c, interfacesPath, filter, interfaceFields, func(i hostlist.NetBoxInterface) int { return i.ID })
	if err != nil {
		return nil, err
	}
	addresses, err := listAll(ctx, c, addressesPath, filter, addressFields, func(a ipAddress) int { return a.ID })
	if err != nil {
		return nil, err
	}
	byInterface := map[int][]hostlist.NetBoxAddress{}
	for _, a := range addresses {
		byInterface[a.InterfaceID] = append(byInterface[a.InterfaceID], a.NetBoxAddress)
	}
	byDevice := map[int][]hostlist.NetBoxInterface{}
	for _, nic := range interfaces {
		nic.Addresses = byInterface[nic.ID]
		byDevice[nic.Device.ID] = append(byDevice[nic.Device.ID], nic)
	}
	return byDevice, nil
}

// listAll reads all pages. Each page starts with the last object of the previous one, which proves that no deletion
// has shifted an object into the part that was already read.
func listAll[T any](ctx context.Context, c *Client, path string, filters url.Values, fields string, idOf func(T) int) ([]T, error) {
	query := queryFor(filters, fields, pageSize)
	var all []T
	total := 0
	for {
		offset := max(len(all)-1, 0)
		query.Set("offset", strconv.Itoa(offset))
		p, err := getPage[T](ctx, c, path, query)
		if err != nil {
			return nil, err
		}
		if *p.Count > maxObjects {
			return nil, fmt.Errorf("%s has more than %d matches; add a filter", path, maxObjects)
		}
		objects := p.Results
		if len(all) > 0 {
			if *p.Count != total || len(objects) < 2 || idOf(objects[0]) != idOf(all[offset]) {
				return nil, fmt.Errorf("%s: %w", path, ErrChanged)
			}
			objects = objects[1:]
		}
		total = *p.Count
		for _, o := range objects {
			if len(all) > 0 && idOf(o) <= idOf(all[len(all)-1]) {
				return nil, fmt.Errorf("%s: %w", path, ErrChanged)
			}
			all = append(all, o)
		}
		if len(all) == total {
			return all, nil
		}
		if len(all) > total || len(all) == 0 {
			return nil, fmt.Errorf("%s: %w", path, ErrChanged)
		}
	}
}

func queryFor(filters url.Values, fields string, limit int) url.Values {
	query := url.Values{}
	maps.Copy(query, filters)
	query.Set("fields", fields)
	query.Set("exclude", "config_context") // which NetBox would otherwise compute for each device
	query.Set("ordering", "id")
	query.Set("limit", strconv.Itoa(limit))
	return query
}

// checkFilters refuses a filter that NetBox does not know, because NetBox silently ignores it. NetBox's OpenAPI schema
// is no help here: it is slow to generate, and lacks custom fields.
func (c *Client) checkFilters(ctx context.Context, filters url.Values) error {
	total, err := c.countDevices(ctx, nil)
	if err != nil || total == 0 {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(filters)) {
		if err := c.checkFilter(ctx, name, filters[name], total); err != nil {
			return err
		}
	}
	after, err := c.countDevices(ctx, nil)
	if err == nil && after != total { // which could have passed for a filter's effect
		return fmt.Errorf("%s: %w", devicesPath, ErrChanged)
	}
	return err
}

func (c *Client) checkFilter(ctx context.Context, name string, values []string, total int) error {
	count, err := c.countDevices(ctx, url.Values{name: values})
	if err != nil || count != total {
		return err
	}
	// Every device may really match. If so, another value matches fewer devices, or is rejected.
	other := "lpmos-no-such-value"
	switch values[0] {
	case "true", "True":
		other = "false"
	case "false", "False":
		other = "true"
	}
	count, err = c.countDevices(ctx, url.Values{name: {other}})
	if refusal, ok := errors.AsType[*statusError](err); ok && refusal.status == http.StatusBadRequest {
		return nil
	}
	if err == nil && count == total {
		return &IgnoredFilterError{name}
	}
	return err
}

func (c *Client) countDevices(ctx context.Context, filters url.Values) (int, error) {
	p, err := getPage[struct{}](ctx, c, devicesPath, queryFor(filters, "id", 1))
	if err != nil {
		return 0, err
	}
	return *p.Count, nil
}
