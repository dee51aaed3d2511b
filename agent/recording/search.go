package recording

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"

	"github.com/lpmos/lpmos/agent/quirks"
)

// search is the final check for identifying values in an anonymized file. It does not rely on the replacement code: it
// takes the original values from the agent's parsed results, and reads the file as a recipient would.
func search(file []byte, original *Recording, private Private) error {
	h := haystackOf(file)
	for _, n := range needlesOf(original, private) {
		if n.isName && inAny(h.folded, fold(n.value)) || !n.isName && h.has(n.value) {
			return fmt.Errorf("failed to redact %s, so the recording was not saved; please report this bug and include the machine model", n.what)
		}
	}
	return nil
}

type needle struct {
	what, value string
	// isName asks for this spelling alone: a host poweredge-r740 is not found in the model "PowerEdge R740".
	isName bool
}

func needlesOf(r *Recording, private Private) (needles []needle) {
	add := func(what string, values ...string) {
		for _, value := range values {
			// A short or ordinary word would be found in every file.
			if isDistinctive(value) && !quirks.Placeholder(value) && !strings.HasPrefix(value, "localhost") {
				needles = append(needles, needle{what: what, value: value})
			}
		}
	}
	addName := func(what string, names ...string) {
		first := len(needles)
		add(what, names...)
		for i := first; i < len(needles); i++ {
			needles[i].isName = strings.ContainsAny(fold(needles[i].value), "ghijklmnopqrstuvwxyz") // and so no MAC or address
		}
	}
	addAddress := func(what, text string) {
		if addr, _ := netip.ParseAddr(text); addr.IsGlobalUnicast() {
			needles = append(needles, needle{what: what, value: text})
		}
	}
	add("a secret on the kernel command line", private.Secrets...)
	addName("the hostname", private.Names...)
	inv := r.Inventory
	add("a machine serial number", inv.System.Serial, inv.System.BoardSerial, inv.System.ChassisSerial, inv.System.AssetTag)
	if !quirks.PlaceholderUUID(inv.System.UUID) {
		add("the machine's UUID", inv.System.UUID)
	}
	for _, module := range inv.Memory.DIMMs {
		add("the serial number of a memory module", module.Serial)
	}
	for _, d := range inv.Disks {
		_, wwn, _ := strings.Cut(d.WWN, ".")
		add("the serial number or WWN of disk "+d.Name, d.Serial, wwn)
		for _, volume := range d.UUIDs {
			add("a UUID on disk "+d.Name, volume.UUID, volume.PartUUID)
		}
	}
	for _, namespace := range inv.Detached {
		add("the serial number of an NVMe device", namespace.Serial)
	}
	for _, hidden := range inv.Hidden {
		add("the serial number of an NVMe device", serialOfHidden(hidden))
	}
	for _, card := range inv.NICs {
		add("a NIC's MAC address", card.MAC)
		addAddress("a NIC's IP address", card.IP)
	}
	if inv.BMC != nil {
		add("the BMC MAC address", inv.BMC.MAC)
		addAddress("the BMC IP address", inv.BMC.IP)
	}
	for _, d := range r.Readings.Disks {
		add("an enclosure ID", strings.TrimPrefix(d.Place.Enclosure, "0x"))
	}
	for _, port := range r.Readings.Ports {
		if port.Neighbour != nil {
			addName("a switch name", port.Neighbour.Switch, port.Neighbour.Chassis)
		}
	}
	return needles
}

// haystack is all strings of a file, decoded, in the ways in which they can be read.
type haystack struct {
	raw      []string // as they are, and with their bytes swapped at even and at odd places
	folded   []string // the same in lower case
	squeezed string   // only letters and digits
}

func haystackOf(file []byte) haystack {
	var all, squeezed []byte
	decoder := json.NewDecoder(bytes.NewReader(file))
	for {
		token, err := decoder.Token()
		if err != nil {
			break
		}
		text, isText := token.(string)
		if !isText {
			continue
		}
		var data Data
		if data.UnmarshalText([]byte(text)) != nil {
			data = Data(text)
		}
		all = append(append(all, data...), 0, 0, '\n')
		squeezed = append(append(squeezed, squeeze(string(data))...), '\n')
	}
	h := haystack{raw: []string{string(all), string(swapped(all)), string(swapped(all[1:]))}, squeezed: string(squeezed)}
	for _, view := range h.raw {
		h.folded = append(h.folded, fold(view))
	}
	return h
}

func fold(text string) string {
	folded := []byte(text)
	for i, c := range folded {
		folded[i] = lower(c)
	}
	return string(folded)
}

// squeeze drops what may stand between the groups of a number, and the zeros of UTF-16.
func squeeze(text string) string {
	var kept []byte
	for _, c := range []byte(text) {
		if strings.IndexByte(":-._ \x00", c) < 0 {
			kept = append(kept, lower(c))
		}
	}
	return string(kept)
}

func (h haystack) has(value string) bool {
	bare := squeeze(value)
	binary, err := hex.DecodeString(bare)
	if addr, notAddress := netip.ParseAddr(value); notAddress == nil {
		return hasWord(h.folded[0], fold(value)) || h.hasBytes(addr.AsSlice())
	}
	switch {
	case len(bare) < 10 && consistsOf(bare, digits): // it may be a part of any number
		return hasWord(h.folded[0], value)
	case err == nil && len(binary) >= 6 && !isRare(binary): // so may this, once all is squeezed
		return strings.Contains(h.folded[0], fold(value))
	case err == nil && len(binary) >= 6 && h.hasBytes(binary), err == nil && len(binary) == 16 && h.hasBytes(asGUID(binary)):
		return true
	case len(bare) >= 10 && strings.Contains(h.squeezed, bare), strings.Contains(h.squeezed, hex.EncodeToString([]byte(value))):
		return true
	}
	return inAny(h.folded, fold(value))
}

func (h haystack) hasBytes(binary []byte) bool { return isRare(binary) && inAny(h.raw, string(binary)) }

func inAny(views []string, value string) bool {
	for _, view := range views {
		if strings.Contains(view, value) {
			return true
		}
	}
	return false
}

func hasWord(text, word string) bool {
	for from := 0; ; {
		at := strings.Index(text[from:], word)
		if at < 0 {
			return false
		}
		if isWholeWord(text, from+at, from+at+len(word)) {
			return true
		}
		from += at + 1
	}
}
