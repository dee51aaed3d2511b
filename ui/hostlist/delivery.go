package hostlist

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// A delivery list is a host list that is read only for its BMC credentials, and for the IDs that say whose they are.
// It is read twice: once for the names of its columns, and then with a mapping that ignores all other columns.

// DeliveryFields are what the columns of a delivery list can be mapped to, besides Nothing.
var DeliveryFields = []string{"serial", "bmc_mac", "mac", "uuid", "bmc", "bmc_user", "bmc_password"}

// deliveryID begins the labels that carry a delivery list's IDs through the reader. No machine can have such a label.
const deliveryID = "delivery:"

// Delivery is a vendor's list of servers with their BMC passwords.
type Delivery struct {
	BMCs     []DeliveredBMC
	Warnings []string
}

// DeliveredBMC is a row of a delivery list. It has a password and at least one ID.
type DeliveredBMC struct {
	Line                          int
	Serial, BMCMAC, UUID, Address string
	OtherMACs                     []string // from columns that do not say whose they are
	User                          string
	Password                      Password
}

const deliveredBMC = `(` + bmcKinds + `\d*|mgmt|management)+(lan|nic|port|dedicated)*`

var (
	deliveryColumns = map[string]*lazyregexp.Regexp{
		"bmc_mac":  lazyregexp.New(`^(` + deliveredBMC + `mac(addr|address|adresse)?|mac(addr|address|adresse)?` + deliveredBMC + `)$`),
		"bmc":      lazyregexp.New(`^` + deliveredBMC + `ip(v4)?(addr|address|adresse)?$`),
		"bmc_user": lazyregexp.New(`^` + passwordKind + deliveredBMC + passwordKind + `(user|username|userid|login|account|benutzer(name)?)$`),
		"uuid":     lazyregexp.New(`^(system|server)?[ug]uid$`),
	}
	// These names count only if exactly one column has them, and no other column has the field.
	vagueColumns = map[string]*lazyregexp.Regexp{
		"serial":       lazyregexp.New(`^(server|chassis|product|unit|machine)(sn|serial(number|no)?)$`),
		"bmc_user":     lazyregexp.New(`^(default|factory)?(user|username|userid|login|benutzer(name)?)$`),
		"bmc_password": lazyregexp.New(`^(default|factory|initial|unique)?` + passwordWords + `$`),
	}
)

// ReadDelivery reads a delivery list in any format of host lists. columns are mappings such as "Tag=serial".
// A bad row is an error, because it may be the only sign that cells have slipped.
func ReadDelivery(data []byte, columns []string) (Delivery, error) {
	mapping, err := deliveryMapping(data, columns)
	if err != nil {
		return Delivery{}, err
	}
	list, err := ReadWith(data, Options{Passwords: true, Columns: mapping, isDelivery: true})
	if err != nil {
		return Delivery{}, err
	}
	d := Delivery{Warnings: list.Warnings}
	var skipped []string
	for _, row := range list.Rows {
		b, err := deliveredFrom(row)
		switch {
		case err != nil:
			return Delivery{}, err
		case b.Password == "":
			skipped = append(skipped, fmt.Sprint(row.Line))
		default:
			d.BMCs = append(d.BMCs, b)
		}
	}
	if len(d.BMCs) == 0 {
		return Delivery{}, errors.New("no row has a BMC password")
	}
	if len(skipped) > 0 {
		d.Warnings = append(d.Warnings, fmt.Sprintf("lines without a password were skipped: %.200s", strings.Join(skipped, ", ")))
	}
	return d, nil
}

func deliveredFrom(row Row) (b DeliveredBMC, err error) {
	if row.Problem != "" && row.Column != "" {
		return b, fmt.Errorf("line %d, column %q: %s", row.Line, row.Column, row.Problem)
	}
	if row.Problem != "" {
		return b, fmt.Errorf("line %d: %s", row.Line, row.Problem)
	}
	b = DeliveredBMC{Line: row.Line, Serial: row.Serial, UUID: row.Labels[deliveryID+"uuid"], Address: row.BMC,
		OtherMACs: row.MACs, User: row.BMCUser, Password: row.BMCPassword}
	if b.Password == "" {
		return b, nil
	}
	if text := row.Labels[deliveryID+"bmc_mac"]; text != "" {
		b.BMCMAC, err = parseMAC(text)
		if err != nil {
			return b, fmt.Errorf("line %d: %s", row.Line, Unquoted("macs"))
		}
	}
	if b.Serial+b.BMCMAC+b.UUID+b.Address == "" && len(b.OtherMACs) == 0 {
		return b, fmt.Errorf("line %d has no serial number, MAC address, UUID or BMC IP address; add one", row.Line)
	}
	return b, nil
}

// deliveryMapping returns a mapping for every column of the list. Its errors quote no name from the list, because
// without a header, the names are a row with a password.
func deliveryMapping(data []byte, given []string) (mapping []string, err error) {
	for _, pair := range given {
		at := strings.LastIndex(pair, "=")
		if at < 0 || (pair[at+1:] != Nothing && !slices.Contains(DeliveryFields, pair[at+1:])) {
			return nil, fmt.Errorf("invalid column mapping %.80q; use COLUMN=FIELD with one of %s", pair, strings.Join(DeliveryFields, ", "))
		}
		mapping = append(mapping, deliveryRule(pair[:at], pair[at+1:]))
	}
	var columns []Column
	list, err := ReadWith(data, Options{Passwords: true, Columns: mapping, isDelivery: true})
	if unmapped, ok := errors.AsType[*ColumnsError](err); ok {
		columns = unmapped.Columns
	} else if err != nil {
		return nil, err
	} else {
		columns = list.Columns
	}
	fields := deliveryFieldsOf(columns)
	if !slices.Contains(fields, "bmc_password") {
		return nil, errors.New(`no BMC password column was recognized; use a header such as "Serial Number,BMC MAC,BMC User,BMC Password", or --column COLUMN=bmc_password`)
	}
	for i, c := range columns {
		if !c.Mapped && fields[i] != c.Field {
			mapping = append(mapping, deliveryRule(c.Name, fields[i]))
		}
	}
	return mapping, nil
}

func deliveryFieldsOf(columns []Column) []string {
	fields := make([]string, len(columns))
	for i, c := range columns {
		fields[i] = Nothing
		if slices.Contains(DeliveryFields, c.Field) {
			fields[i] = c.Field
		}
		for field, names := range deliveryColumns {
			if !c.Mapped && names.MatchString(plainName(c.Name)) {
				fields[i] = field
			}
		}
	}
	for field, names := range vagueColumns {
		fits := func(c Column) bool { return !c.Mapped && names.MatchString(plainName(c.Name)) }
		at := slices.IndexFunc(columns, fits)
		if at >= 0 && !slices.Contains(fields, field) && !slices.ContainsFunc(columns[at+1:], fits) {
			fields[at] = field
		}
	}
	return fields
}

func deliveryRule(name, field string) string {
	if field == "bmc_mac" || field == "uuid" {
		field = "label:" + deliveryID + field
	}
	return name + "=" + field
}

// asDelivered lets the IDs of a BMC identify a row of a delivery list.
func (r *reader) asDelivered(c column) column {
	c.isBMCID = r.isDelivery && (c.field == "bmc" || strings.HasPrefix(c.label, deliveryID))
	return c
}
