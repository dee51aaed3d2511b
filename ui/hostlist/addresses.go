package hostlist

import (
	"cmp"
	"errors"
	"net/netip"
	"strings"
)

// setAddresses reads a cell of the host's addresses. The first of each family counts, whatever the column is called.
func (r *reader) setAddresses(row *Row, c cell, value, earlier string) error {
	values := []string{value}
	if plainName(c.name) == "ipaddresses" || strings.Contains(value, ":") {
		values = splitList(value)
	}
	for _, v := range values {
		ip, mask, hasMask := strings.Cut(v, "/")
		switch {
		case isIPv6(v):
			r.setIPv6(row, "address6", c, v)
		case row.Address == "":
			address, err := parseIP(trim(ip))
			if err != nil {
				return err
			}
			row.Address = address
			row.columns["address"] = r.shownName(c)
			if hasMask {
				err = row.joinMask(trim(mask))
			}
			if err != nil {
				return err
			}
		case trim(ip) == row.IP():
		case earlier == "" || earlier == r.shownName(c):
			r.warn("some rows have several IPv4 addresses in column %.60q; only the first is used", c.name)
		default:
			r.warn("column %q takes precedence over column %.60q in rows that have both", earlier, c.name)
		}
	}
	return nil
}

func isIPv6(value string) bool {
	ip, err := netip.ParseAddr(Host{Address: value}.IP())
	return err == nil && ip.Is6()
}

// setIPv6 sets address6 or gateway6, unless an earlier value has.
func (r *reader) setIPv6(row *Row, field string, c cell, value string) {
	// A column with a name such as IPv6 may as well hold "yes", "SLAAC" or a link-local address.
	isLinkLocal := field == "address6" && strings.HasPrefix(strings.ToLower(value), "fe80:")
	isExplicit := plainName(c.name) == field || r.column(c.name).isMapped
	if !isExplicit && (isLinkLocal || !strings.Contains(value, ":")) {
		r.warn("skipped values in column %.60q that are not global IPv6 addresses", c.name)
		return
	}
	row.columns[field] = cmp.Or(row.columns[field], r.shownName(c))
	if field == "gateway6" {
		row.Gateway6 = cmp.Or(row.Gateway6, value)
	} else {
		row.Address6 = cmp.Or(row.Address6, cmp.Or(splitList(value)...))
	}
}

// setPairs reads dhcp_options or other_addresses: one entry of a mapping, or a cell in the notation of labels.
func setPairs(row *Row, col column, value string) error {
	var pairs Row
	if col.label != "" {
		pairs.label(col.label, value)
	} else if pairs.addLabels(value) != nil {
		return errors.New("invalid value; use the format KEY=VALUE,KEY=VALUE")
	}
	row.Warnings = append(row.Warnings, pairs.Warnings...)
	for key, v := range pairs.Labels {
		if col.field == "dhcp_options" {
			row.DHCP = withEntry(row.DHCP, key, v)
			continue
		}
		mac, err := parseMAC(key)
		if err != nil {
			return errors.New("each IP address requires the MAC address of its NIC, as in 52:54:00:12:34:56=10.1.0.5")
		}
		row.OtherAddresses = withEntry(row.OtherAddresses, mac, Host{Address: v}.IP())
	}
	return nil
}

func withEntry(m map[string]string, key, value string) map[string]string {
	if m == nil {
		m = map[string]string{}
	}
	m[key] = value
	return m
}
