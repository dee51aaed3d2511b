package cli

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/ui/api/types"
)

// NetworkOverrides says, one network to a line, where the cluster overrides a node's configuration file.
func NetworkOverrides(stored map[string]types.StoredSubnet) (lines []string) {
	const maxLines = 10
	for _, name := range slices.Sorted(maps.Keys(stored)) {
		if len(lines) == maxLines {
			return append(lines, fmt.Sprintf("%d more networks have settings stored in the cluster; see lpmos network list", len(stored)-maxLines))
		}
		lines = append(lines, networkOverride(name, stored[name]))
	}
	return lines
}

func networkOverride(name string, stored types.StoredSubnet) string {
	if len(stored.Via) > 0 {
		return fmt.Sprintf("relayed network %s is defined in the cluster settings; see lpmos network show %[1]s", name)
	}
	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(stored.Values)) {
		pairs = append(pairs, key+"="+NetworkValue(key, stored.Values[key]))
	}
	return fmt.Sprintf("cluster settings override the configuration of %s with %s; to remove the overrides, run lpmos network reset %[1]s --all",
		name, strings.Join(pairs, " "))
}

// NetworkValue is how a network's setting is shown and typed. An empty list of relays allows any relay in the network.
func NetworkValue(key, value string) string {
	if key == "relays" {
		return cmp.Or(value, "any")
	}
	return cmp.Or(value, "none")
}
