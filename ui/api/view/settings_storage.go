package view

import (
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// DataText writes a set of data disks as --data takes it.
func DataText(d fleet.DataDisks) string {
	var words []string
	add := func(key, value string) {
		quoted := strconv.Quote(value)
		switch {
		case value == "":
		case strings.Contains(value, " ") || quoted != `"`+value+`"`:
			words = append(words, key+"="+quoted)
		default:
			words = append(words, key+"="+value)
		}
	}
	add("disks", d.Disks)
	if d.Count != 0 {
		add("count", strconv.Itoa(d.Count))
	}
	add("raid", strings.TrimPrefix(string(d.RAID), "raid"))
	add("fs", d.Filesystem)
	add("mount", d.Mount)
	for _, v := range d.Volumes {
		text := v.Mount
		if v.Size != "" {
			text += ",size=" + v.Size
		}
		if v.Filesystem != "" {
			text += ",fs=" + v.Filesystem
		}
		add("volume", text)
	}
	return strings.Join(words, " ")
}
