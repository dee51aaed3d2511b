// Package netboxmock serves the parts of NetBox's REST API that LPMOS reads, and writes NetBox's exports. It was
// written from the source of NetBox 4.0.11, 4.6.10 and 4.7.8.
package netboxmock

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// The tokens that the mock accepts. NetBox 4.0 does not know the second kind.
const (
	TokenV1 = "0123456789abcdef0123456789abcdef01234567"
	TokenV2 = "nbt_Abcdef123456.S3cretS3cretS3cretS3cretS3cretS3cretS3cr"
)

// Device is a NetBox device. Its addresses are also in its interfaces.
type Device struct {
	ID                                  int
	Name, Serial, AssetTag              string
	Status, Role, Site, Rack, Facility  string
	Position                            float64
	Tags                                []string
	PrimaryIP4, PrimaryIP6, OutOfBandIP string
	Interfaces                          []Interface
	// IPs describes those of its addresses that are not plain active ones.
	IPs map[string]IP
}

// IP is what NetBox knows about an address. If Status is empty, it is active.
type IP struct{ Status, Role, NATInside string }

// Interface is a device's interface. If Type is empty, it is physical.
type Interface struct {
	Name, Type, MAC, LAG, Parent string
	Addresses                    []string

	IsManagement, IsDisabled bool
	HasNoPrimaryMAC          bool // since 4.2
}

// Server is the mock. Set its fields before the first request, or in Before.
type Server struct {
	Version     string   // "4.0", "4.6" or "4.7"
	Devices     []Device // ordered by ID
	MaxPageSize int      // 1,000 if zero
	// Before sees each request first, and reports whether it has responded.
	Before func(w http.ResponseWriter, r *http.Request) bool

	mu sync.Mutex
}

// Servers returns n active servers, each with a bond of two NICs, a storage NIC and a BMC.
func Servers(n int) []Device {
	devices := make([]Device, n)
	for i := range devices {
		high, low := i/250, i%250+1
		mac := func(nic int) string { return fmt.Sprintf("52:54:00:%02X:%02X:%02X", nic, high, low) }
		ip := func(network int) string { return fmt.Sprintf("10.%d.%d.%d/16", network, high, low) }
		ip6 := fmt.Sprintf("2001:db8::%x/64", i+1)
		devices[i] = Device{
			ID: 2*i + 1, Name: fmt.Sprintf("web-%05d", i), Serial: fmt.Sprintf("NB%05d", i), AssetTag: fmt.Sprintf("A-%d", i),
			Status: "active", Role: "Server", Site: "Hall 2", Rack: fmt.Sprintf("R%d", i/40+1), Facility: "F.1",
			Position: float64(i%40 + 1), Tags: []string{"gpu", "Big Mem"},
			PrimaryIP4: ip(20), PrimaryIP6: ip6, OutOfBandIP: ip(9),
			Interfaces: []Interface{
				{Name: "bond0", Type: "lag", Addresses: []string{ip(20), ip6}},
				{Name: "eno1", MAC: mac(1), LAG: "bond0"},
				{Name: "eno2", MAC: mac(2), LAG: "bond0", HasNoPrimaryMAC: true},
				{Name: "ens1", MAC: mac(3), Addresses: []string{ip(30)}},
				{Name: "iDRAC", MAC: mac(15), IsManagement: true, Addresses: []string{ip(9)}},
			},
		}
	}
	return devices
}

type object = map[string]any

func respond(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // the client may have gone
}

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.Before != nil && s.Before(w, r) {
		return
	}
	authorization := r.Header.Get("Authorization")
	isV2 := s.Version != "4.0" && authorization == "Bearer "+TokenV2
	switch {
	case len(r.RequestURI) > 4094: // gunicorn's limit
		http.Error(w, "Request Line is too large", http.StatusBadRequest)
		return
	case authorization != "Token "+TokenV1 && !isV2:
		respond(w, http.StatusForbidden, object{"detail": "Invalid token"})
		return
	case r.Method != http.MethodGet:
		respond(w, http.StatusForbidden, object{"detail": "You do not have permission to perform this action."})
		return
	}
	query := r.URL.Query()
	var objects []func() object
	var invalid string
	switch r.URL.Path {
	case "/api/dcim/devices/":
		objects, invalid = s.devices(query)
	case "/api/dcim/interfaces/":
		objects, invalid = s.components(query, s.interfaces)
	case "/api/ipam/ip-addresses/":
		objects, invalid = s.components(query, addresses)
	default:
		http.NotFound(w, r)
		return
	}
	if invalid != "" {
		respond(w, http.StatusBadRequest, object{invalid: []string{"Select a valid choice."}})
		return
	}
	if query.Get("ordering") != "id" { // the default order is by name
		slices.Reverse(objects)
	}
	respond(w, http.StatusOK, s.page(r.URL, objects))
}

func (s *Server) page(u *url.URL, objects []func() object) object {
	query := u.Query()
	limit, _ := strconv.Atoi(query.Get("limit"))
	limit = min(cmp.Or(limit, 50), cmp.Or(s.MaxPageSize, 1000))
	offset, _ := strconv.Atoi(query.Get("offset"))
	fields := strings.Split(query.Get("fields"), ",")
	results := []object{}
	for _, render := range objects[min(offset, len(objects)):min(offset+limit, len(objects))] {
		o := render()
		if query.Has("fields") {
			maps.DeleteFunc(o, func(key string, _ any) bool { return !slices.Contains(fields, key) })
		}
		results = append(results, o)
	}
	var next any
	if offset+limit < len(objects) { // as behind a proxy that does not pass on the host
		query.Set("offset", strconv.Itoa(offset+limit))
		next = "http://netbox.invalid" + u.Path + "?" + query.Encode()
	}
	return object{"count": len(objects), "next": next, "previous": nil, "results": results}
}

func slug(name string) string {
	return strings.ReplaceAll(strings.ReplaceAll(strings.ToLower(name), " ", "-"), ":", "")
}

// devices ignores unknown filters, as NetBox does. That includes "rack".
func (s *Server) devices(query url.Values) (objects []func() object, invalid string) {
	filters := map[string]func(Device) string{
		"role":           func(d Device) string { return slug(d.Role) },
		"site":           func(d Device) string { return slug(d.Site) },
		"status":         func(d Device) string { return d.Status },
		"rack_id":        func(d Device) string { return strings.TrimPrefix(d.Rack, "R") },
		"name":           func(d Device) string { return d.Name },
		"has_primary_ip": func(d Device) string { return strconv.FormatBool(d.PrimaryIP4 != "") },
	}
	maps.DeleteFunc(filters, func(name string, _ func(Device) string) bool { return query.Get(name) == "" })
	if value := query.Get("has_primary_ip"); value != "true" && value != "false" {
		delete(filters, "has_primary_ip")
	}
	for _, name := range []string{"role", "site", "rack_id"} {
		for _, value := range query[name] {
			if value != "" && !slices.ContainsFunc(s.Devices, func(d Device) bool { return filters[name](d) == value }) {
				return nil, name
			}
		}
	}
	for i := range s.Devices {
		d := &s.Devices[i]
		matches := true
		for name, valueOf := range filters {
			matches = matches && slices.Contains(query[name], valueOf(*d))
		}
		if matches {
			objects = append(objects, func() object { return s.device(d) })
		}
	}
	return objects, ""
}

func (s *Server) components(query url.Values, of func(Device) []object) (objects []func() object, invalid string) {
	for _, text := range query["device_id"] {
		id, _ := strconv.Atoi(text)
		i, found := slices.BinarySearchFunc(s.Devices, id, func(d Device, id int) int { return d.ID - id })
		if !found {
			return nil, "device_id"
		}
		for _, o := range of(s.Devices[i]) {
			objects = append(objects, func() object { return o })
		}
	}
	return objects, ""
}

func orNull(text string) any {
	if text == "" {
		return nil
	}
	return text
}

func withSuffix(name, suffix string) string {
	if suffix == "" {
		return name
	}
	return name + " (" + suffix + ")"
}

func related(name, display string) any {
	if name == "" {
		return nil
	}
	return object{"id": 1, "url": "https://netbox.invalid/api/", "display": display, "name": name, "slug": slug(name), "description": "x"}
}

func nestedIP(address string) any {
	if address == "" {
		return nil
	}
	family := object{"value": 4, "label": "IPv4"}
	if strings.Contains(address, ":") {
		family = object{"value": 6, "label": "IPv6"}
	}
	return object{"id": 1, "url": "https://netbox.invalid/api/", "display": address, "family": family, "address": address, "description": ""}
}

func title(status string) string { return strings.ToUpper(status[:1]) + status[1:] }

// primaryIP has the NAT only since NetBox 4.7, and never the status or the role.
func (s *Server) primaryIP(d *Device, address string) any {
	ip, isSet := nestedIP(address).(object)
	if !isSet {
		return nil
	}
	if s.Version == "4.7" {
		d.addNAT(ip, address)
	}
	return ip
}

func (d *Device) addNAT(ip object, address string) {
	outside := []any{}
	for _, other := range slices.Sorted(maps.Keys(d.IPs)) {
		if d.IPs[other].NATInside == address {
			outside = append(outside, nestedIP(other))
		}
	}
	ip["nat_inside"] = nestedIP(d.IPs[address].NATInside)
	ip["nat_outside"] = outside
}

func choice(value string) any {
	if value == "" {
		return nil
	}
	return object{"value": value, "label": title(value)}
}

func (s *Server) device(d *Device) object {
	tags := []any{}
	for _, tag := range d.Tags {
		tags = append(tags, related(tag, tag))
	}
	var position any
	if d.Position > 0 {
		position = json.Number(fmt.Sprintf("%.1f", d.Position))
	}
	return object{"id": d.ID, "display": d.display(), "name": orNull(d.Name), "serial": d.Serial,
		"asset_tag": orNull(d.AssetTag), "status": object{"value": d.Status, "label": title(d.Status)},
		"device_type": object{"id": 1, "model": "PowerEdge R650", "manufacturer": related("Dell", "Dell")},
		"role":        related(d.Role, d.Role), "site": related(d.Site, d.Site), "location": nil, "tenant": nil,
		"rack": related(d.Rack, withSuffix(d.Rack, d.Facility)), "position": position, "tags": tags,
		"primary_ip": s.primaryIP(d, cmp.Or(d.PrimaryIP6, d.PrimaryIP4)), "primary_ip4": s.primaryIP(d, d.PrimaryIP4),
		"primary_ip6": s.primaryIP(d, d.PrimaryIP6), "oob_ip": s.primaryIP(d, d.OutOfBandIP), "description": "", "comments": ""}
}

func (d Device) display() string {
	if d.Name == "" {
		return withSuffix("Dell PowerEdge R650", cmp.Or(d.AssetTag, strconv.Itoa(d.ID)))
	}
	return withSuffix(d.Name, d.AssetTag)
}

func (d Device) interfaceID(i int) int { return 100*d.ID + i }

func (s *Server) interfaces(d Device) (objects []object) {
	device := object{"id": d.ID, "display": d.display(), "name": orNull(d.Name), "description": ""}
	for i, nic := range d.Interfaces {
		o := object{"id": d.interfaceID(i), "device": device, "name": nic.Name, "label": "", "description": "uplink",
			"type":    object{"value": cmp.Or(nic.Type, "25gbase-x-sfp28"), "label": typeLabels[nic.Type]},
			"enabled": !nic.IsDisabled, "mgmt_only": nic.IsManagement, "tags": []any{related("cabled", "cabled")},
			"lag": related(nic.LAG, nic.LAG), "parent": related(nic.Parent, nic.Parent), "bridge": nil,
			"mac_address": orNull(nic.MAC)}
		if s.Version != "4.0" {
			o["mac_addresses"], o["primary_mac_address"] = []any{}, nil
			if nic.MAC != "" {
				mac := object{"id": 1, "display": nic.MAC, "mac_address": nic.MAC, "description": ""}
				o["mac_addresses"], o["primary_mac_address"] = []any{mac}, mac
			}
			if nic.HasNoPrimaryMAC {
				o["mac_address"], o["primary_mac_address"] = nil, nil
			}
		}
		objects = append(objects, o)
	}
	return objects
}

var typeLabels = map[string]string{"": "SFP28 (25GE)", "lag": "Link Aggregation Group (LAG)", "virtual": "Virtual", "bridge": "Bridge"}

func addresses(d Device) (objects []object) {
	for i, nic := range d.Interfaces {
		for j, address := range nic.Addresses {
			ip := object{"id": 10*d.interfaceID(i) + j, "address": address,
				"status": choice(cmp.Or(d.IPs[address].Status, "active")), "role": choice(d.IPs[address].Role),
				"assigned_object_type": "dcim.interface", "assigned_object_id": d.interfaceID(i)}
			d.addNAT(ip, address)
			objects = append(objects, ip)
		}
	}
	return objects
}
