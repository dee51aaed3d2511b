package hostlist

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// column is the meaning of a column's name.
type column struct {
	field string // as in Host's JSON, or "bmc_password", "netmask", "label" or "secret"; empty if unknown
	label string // the key, if it is or may become a label
	rank  int    // of several columns for one field, the lowest counts

	isPassword bool // of the BMC or of anything else
	isMapped   bool
	isBMCID    bool   // it identifies a row of a delivery list
	oldLabel   string // a second key, under which earlier releases imported the column
}

// knownColumns is keyed by lower-case letters and digits alone, so "MAC Address" finds macaddress.
var knownColumns = func() map[string]column {
	known := map[string]column{}
	for field, names := range map[string]string{
		"name":     "hostname name fqdn dnsname host machinename servername nodename devicename computername systemname rechnername machine server node nom nombre",
		"macs":     "pxemac pxemacaddress bootmac bootmacaddress bootinterfacemacaddress mac macs macaddress macaddresses idsmacs hwaddress hwaddr hardwareaddress hardwareethernet ethernetaddress physicaladdress adressemac primarymacaddressmacaddress",
		"serial":   "servicetag svctag systemserial systemserialnumber systemsn serial serialnumber serialno serialnum sn idsserial hardwareinfosystemserial seriennummer numérodesérie",
		"address":  "ipv4 ipv4address primaryip4 primaryipv4 primaryip4address ip ipaddress ipaddr primaryip staticip hostip fixedaddress ipadresse adresseip address primaryipaddress primaryipv4address ipaddresses",
		"address6": "address6 ipv6 ipv6address ipv6addr ip6 ip6address ipaddr6 ipaddress6 primaryip6 primaryipv6 primaryip6address primaryipv6address staticipv6 hostipv6 fixedaddress6 ipv6adresse adresseipv6 ipv6addresses",
		"gateway6": "gateway6 ipv6gateway gatewayipv6 gatewayv6 ip6gateway defaultgateway6 ipv6defaultgateway defaultgatewayipv6 defaultipv6gateway gw6 ipv6gw router6 ipv6router",
		"netmask":  "netmask subnetmask mask prefixlength prefixlen prefix cidr subnet netzmaske subnetzmaske",
		"gateway":  "gateway defaultgateway gateway4 gw router routers ipv4gateway gatewayipv4 ipv4defaultgateway",
		"dns":      "dns dnsserver dnsservers nameserver nameservers domainnameservers dns1 primarydns dns2 secondarydns dns3",
		"disk":     "installdisk bootdisk rootdisk osdisk disk",
		"labels":   "labels label tags tagnames",
		"note":     "note notes description comment comments remark remarks bemerkung kommentar",
		"bmc":      "poweraddress powerparameterspoweraddress",
		"bmc_user": "poweruser powerparameterspoweruser",

		"label rack":     "rack rackname cabinet",
		"label unit":     "unit rackunit u ru positionu uposition rackposition position",
		"label role":     "role rolename devicerole devicerolename",
		"label row":      "row",
		"label room":     "room",
		"label site":     "site sitename datacenter",
		"label location": "location locationname",
		"label zone":     "zone zonename",
		"label pool":     "pool poolname resourcepool",

		"label height":    "height uheight heightu ruheight heightru unitheight rackunits sizeu usize devicetypeuheight höheneinheiten",
		"label asset-tag": "assettag assetnumber assetno assetid inventorynumber inventoryno inventarnummer",
	} {
		field, label, _ := strings.Cut(field, " ")
		for rank, name := range strings.Fields(names) {
			known[name] = column{field: field, label: label, rank: rank}
		}
	}
	for _, f := range fleet.RecordFields {
		if _, isListed := known[plainName(f.Key)]; !isListed {
			known[plainName(f.Key)] = column{field: f.Key}
		}
	}
	for _, field := range pairFields {
		known[plainName(field)] = column{field: field}
	}
	return known
}()

const (
	bmcKinds = `(bmc|ipmi|idrac|drac|ilo|imm|xcc|cimc|redfish|oob)`
	bmcNames = `^` + bmcKinds
)

var (
	secretColumn  = lazyregexp.New(`passw|passphrase|passcode|pwd|pswd|kennwort|motdepasse|contrase[ñn]a|wachtwoord|secret|token|credential|(api|private|license)key|(pass|pw)\d*$|` + bmcKinds + `\d*(pass|pw)`)
	bmcColumn     = lazyregexp.New(bmcNames + `(ip|ipv4|host|hostname|url)?(addr|address)?$`)
	bmcUserColumn = lazyregexp.New(bmcNames + `(user|username|login)$`)
	// Delivery lists number the cards: "NIC1 MAC", "MAC Address 2". A BMC's MAC is not among them.
	cardColumn = lazyregexp.New(`^(embedded|onboard|integrated|primary|host|nic|lom|lan|ethernet|eth|eno|port|\d)*mac(addr|address|adresse)?(nic|lom|lan|eth|eno|port|\d)*$`)
	notInKey   = lazyregexp.New(`[^a-z0-9._]+`)
)

func columnNamed(name string) column {
	name = strings.ToLower(name)
	for _, prefix := range []string{"label:", "label.", "labels."} {
		if key, ok := strings.CutPrefix(name, prefix); ok {
			return column{field: "label", label: strings.TrimSpace(key)}
		}
	}
	for _, field := range pairFields {
		if key, ok := strings.CutPrefix(name, field+"."); ok {
			return column{field: field, label: key}
		}
	}
	plain := plainName(name)
	switch c, known := knownColumns[plain]; {
	case known:
		return c
	case bmcPasswordColumn.MatchString(plain):
		return column{field: "bmc_password"}
	case secretColumn.MatchString(plain), barePassword.MatchString(plain):
		return column{field: "secret"}
	case bmcColumn.MatchString(plain):
		return column{field: "bmc"}
	case bmcUserColumn.MatchString(plain):
		return column{field: "bmc_user"}
	case cardColumn.MatchString(plain):
		return column{field: "macs", rank: len(knownColumns)}
	}
	return column{label: labelKey(name)}
}

// plainName keeps the letters and digits of a name, in lower case. An undecoded byte may be a letter, and without it
// a name such as "gateway IP" in another alphabet would pass for "IP".
func plainName(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) || r == unicode.ReplacementChar {
			return unicode.ToLower(r)
		}
		return -1
	}, name)
}

// labelKey makes a key of a column's or tag's name: "Asset Tag" becomes asset-tag.
func labelKey(name string) string {
	return strings.Trim(notInKey.ReplaceAllString(strings.ToLower(name), "-"), "-._")
}

func (c column) identifies() bool {
	return c.field == "name" || c.field == "macs" || c.field == "serial" || c.isBMCID
}

func (c column) isSecret() bool { return c.field == "secret" || c.field == "bmc_password" }

// wasLabel reports whether a column was unknown to an earlier release. Nested keys never became labels.
func (r *reader) wasLabel(name string, c column) bool {
	isNested := !r.isTable() && strings.Contains(name, ".")
	return !isNested && (c.field == "address6" || c.field == "gateway6" || c.field == "region")
}

// hadOwnLabel reports whether a column that now fills a standard label was unknown to an earlier release.
func (r *reader) hadOwnLabel(name string) bool {
	isNested := !r.isTable() && strings.Contains(name, ".")
	label := knownColumns[plainName(name)].label
	return !isNested && (label == "height" || label == "asset-tag")
}

// column is columnNamed, and reports what will be left out when it first sees a name.
func (r *reader) column(name string) column {
	c, seen := r.columns[name]
	if seen {
		return c
	}
	switch c = r.meaning(name); {
	case c.isSecret():
		c = r.meetSecret(name, c)
	case c.isMapped && c.field == "":
		c.isPassword = namesPassword(name)
	case r.unknownAsLabels && !c.isMapped && r.wasLabel(name, c):
		// Released builds make labels of these, which templates may use.
		r.warn("column %.60q was treated as a label; to use it as a machine setting, map it to the field %s", name, c.field)
		c = column{field: "label", label: labelKey(name), rank: len(knownColumns)}
	case r.unknownAsLabels && !c.isMapped && r.hadOwnLabel(name):
		c.oldLabel = labelKey(name) // templates may use it
	case c.field == "":
		if r.hasNoHeader {
			r.warn("column %s was skipped because it has no name", name)
			break
		}
		if r.isUndecoded(name) {
			r.warn("the name of column %.60q is not valid UTF-8; to import that column, %s", name, saveAsUTF8)
		}
		if len(r.UnknownColumns) < maxColumns {
			r.UnknownColumns = append(r.UnknownColumns, fmt.Sprintf("%.80s", name))
		}
		if r.unknownAsLabels && c.label != "" {
			c.field, c.rank = "label", len(knownColumns)
		} else if r.unknownAsLabels {
			r.warn("column %.60q was skipped: a label name must contain letters from a to z", name)
		}
	}
	r.columns[name] = c
	return c
}
