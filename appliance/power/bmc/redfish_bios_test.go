package bmc

import (
	"bytes"
	"compress/gzip"
	"slices"
	"testing"
)

const smallRegistry = `{"RegistryEntries": {"Attributes": [{"AttributeName": "Pxe", "ReadOnly": "no", "Value": [
	{"ValueName": 0, "ValueDisplayName": "Off"}, {"ValueName": "1", "ValueDisplayName": "On"}]}]}}`

func TestARegistryMayBeCompressedAndUseDisplayNames(t *testing.T) {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err := w.Write([]byte(smallRegistry))
	must(t, err)
	must(t, w.Close())
	var registry biosRegistry
	must(t, decodeResource(packed.Bytes(), &registry))
	for current, want := range map[string][]string{"On": {"Off", "On"}, "1": {"0", "1"}} {
		if got := registry.attributes(map[string]any{"Pxe": current})["Pxe"].Allowed; !slices.Equal(got, want) {
			t.Errorf("with the current value %s: got %v, want %v", current, got, want)
		}
	}
}

func FuzzBIOSRegistry(f *testing.F) {
	f.Add([]byte(smallRegistry))
	f.Fuzz(func(_ *testing.T, body []byte) {
		var registry biosRegistry
		if decodeResource(body, &registry) == nil {
			registry.attributes(map[string]any{"Pxe": "On"})
		}
	})
}
