package kmsg

import (
	"slices"
	"strings"
	"testing"
)

var raw = []string{
	"6,1,0,-;Command line: lpmos.claim=SECRET\n",
	"5,2,9,-;Unknown kernel command line parameters \"password=SECRET\"\n",
	"7,3,9,-;    lpmos.pin=SECRET\n",
	"14,4,9,-;lpmos-agent: pairing SECRET\n",
	"no record",
	"6,5,1000,-;first\n",
	"3,6,5140900,-,caller=T1;ixgbe 0000:01:00.0: unsupported SFP+ module; giving up\n SUBSYSTEM=pci\n DEVICE=+pci:0000:01:00.0\n",
}

func TestOnlyTheKernelsOwnLinesWithoutSecretsAreKept(t *testing.T) {
	var records []Record
	for _, text := range raw {
		if record, ok := parse(text); ok {
			records = append(records, record)
		}
	}
	if len(records) != 2 || records[0].OfDevice || !records[1].OfDevice {
		t.Fatalf("the records are %+v", records)
	}
	if got := Lines(records, 1); !slices.Equal(got, []string{"[    5.140] ixgbe 0000:01:00.0: unsupported SFP+ module; giving up"}) {
		t.Errorf("the last line is %q", got)
	}
}

func FuzzParse(f *testing.F) {
	for _, text := range raw {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if record, _ := parse(text); strings.Contains(record.Text, "lpmos.claim") || strings.Contains(record.Text, "\n") {
			t.Errorf("%q is kept", record.Text)
		}
	})
}
