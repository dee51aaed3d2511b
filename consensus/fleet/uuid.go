package fleet

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// SameUUID reports whether two UUIDs name one machine. BMCs and firmware disagree about the order
// of the bytes, so each of the orders in use counts: RFC 4122's, SMBIOS's and IPMI's.
func SameUUID(a, b string) bool {
	orders := uuidOrders(a)
	return slices.ContainsFunc(uuidOrders(b), func(uuid string) bool { return slices.Contains(orders, uuid) })
}

// uuidOrders writes a UUID in each order of bytes. It returns nil for a placeholder.
func uuidOrders(text string) (orders []string) {
	if wire.PlaceholderUUID(text) {
		return nil
	}
	uuid := dashUUID(strings.ReplaceAll(strings.ToLower(strings.TrimSpace(text)), "-", ""))
	for _, one := range []string{uuid, swapUUID(uuid)} {
		reversed := reverseUUID(one)
		orders = append(orders, one, reversed, swapUUID(reversed))
	}
	return orders
}

func reverseUUID(uuid string) string {
	digits := strings.ReplaceAll(uuid, "-", "")
	var reversed strings.Builder
	for i := len(digits); i > 0; i -= 2 {
		reversed.WriteString(digits[i-2 : i])
	}
	return dashUUID(reversed.String())
}

func dashUUID(d string) string {
	return d[:8] + "-" + d[8:12] + "-" + d[12:16] + "-" + d[16:20] + "-" + d[20:]
}
