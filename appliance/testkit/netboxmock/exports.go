package netboxmock

import (
	"cmp"
	"encoding/csv"
	"encoding/json"
	"strconv"
	"strings"
)

// Exports returns devices.csv, interfaces.csv, devices.json and interfaces.json by name. The CSV files are "All Data"
// exports without most of the columns that LPMOS ignores.
func (s *Server) Exports() map[string]string {
	devices := [][]string{strings.Split("Name,Status,Tenant,Site,Location,Rack,Role,Manufacturer,Type,IP Address,ID,Serial number,"+
		"Asset tag,Position (Device Bay),Position,Rack face,IPv4 Address,IPv6 Address,OOB IP,Description,Comments,Tags", ",")}
	macColumns := "MAC Addresses,Primary MAC,Device Site,Device Status"
	if s.Version == "4.0" {
		macColumns = "MAC address"
	}
	interfaces := [][]string{strings.Split("Name,Device,Label,Enabled,Type,Description,Management Only,Tags,IP Addresses,"+macColumns, ",")}
	var deviceObjects, interfaceObjects []object
	for _, d := range s.Devices {
		position := ""
		if d.Position > 0 {
			position = strconv.FormatFloat(d.Position, 'f', -1, 64)
		}
		devices = append(devices, []string{cmp.Or(d.Name, "Unnamed device"), title(d.Status), "", d.Site, "", withSuffix(d.Rack, d.Facility), d.Role, "Dell",
			"PowerEdge R650", cmp.Or(d.PrimaryIP6, d.PrimaryIP4), strconv.Itoa(d.ID), d.Serial, d.AssetTag, "", position, "Front",
			d.PrimaryIP4, d.PrimaryIP6, d.OutOfBandIP, "", "", strings.Join(d.Tags, ",")})
		for _, nic := range d.Interfaces {
			row := []string{nic.Name, d.display(), "", title(strconv.FormatBool(!nic.IsDisabled)), typeLabels[nic.Type],
				"uplink", title(strconv.FormatBool(nic.IsManagement)), "cabled", strings.Join(nic.Addresses, ","), nic.MAC}
			switch {
			case s.Version == "4.0":
			case nic.HasNoPrimaryMAC:
				row = append(row, "", d.Site, title(d.Status))
			default:
				row = append(row, nic.MAC, d.Site, title(d.Status))
			}
			interfaces = append(interfaces, row)
		}
		deviceObjects = append(deviceObjects, s.device(&d))
		interfaceObjects = append(interfaceObjects, s.interfaces(d)...)
	}
	return map[string]string{"devices.csv": asCSV(devices), "interfaces.csv": asCSV(interfaces),
		"devices.json": asJSON(deviceObjects), "interfaces.json": asJSON(interfaceObjects)}
}

func asCSV(rows [][]string) string {
	var text strings.Builder
	_ = csv.NewWriter(&text).WriteAll(rows) // a builder cannot fail
	return text.String()
}

func asJSON(objects []object) string {
	text, _ := json.MarshalIndent(object{"count": len(objects), "next": nil, "results": objects}, "", " ") // only plain values
	return string(text)
}
