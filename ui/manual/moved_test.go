package manual

import (
	"strings"
	"testing"
)

// Each line of served.txt is a page that nodes have served, and its anchors.
func TestEveryServedAddressStillLeadsSomewhere(t *testing.T) {
	t.Parallel()
	x := shippedIndex(t)
	for line := range strings.Lines(read(t, "ui/manual/testdata/served.txt")) {
		words := strings.Fields(line)
		path := Root + words[0]
		_, exists := shipped.Find(path)
		_, moved := Moved(path)
		if exists == moved {
			t.Errorf("%s has to exist or be in moved.txt, and not both", path)
		}
		whole, _ := x.Locate(path, "")
		for _, anchor := range words[1:] {
			address, _ := x.Locate(path, anchor)
			checkTarget(t, path+"#"+anchor, "", address)
			if address == whole && !strings.Contains(whole, "#") && movedTo(words[0]+"#"+anchor) == "" {
				t.Errorf("%s#%s leads only to the top of %s; give it a line in moved.txt", path, anchor, whole)
			}
		}
	}
}

func TestEveryLineOfTheTableIsFollowed(t *testing.T) {
	t.Parallel()
	for line := range strings.Lines(movedTable) {
		from, to, _ := strings.Cut(strings.TrimSpace(line), " ")
		if from == "#" {
			continue
		}
		page, anchor, _ := strings.Cut(from, "#")
		address, _ := shippedIndex(t).Locate(Root+page, anchor)
		if address != Root+strings.TrimPrefix(to, "index") {
			t.Errorf("%s leads to %q, want %s", from, address, to)
		}
	}
}

func TestAddressesThatReleasesPrintKeepTheirSubjects(t *testing.T) {
	t.Parallel()
	for former, want := range map[string]string{
		"not-booting#loader-silent":          "reference/stalls#loader-silent",
		"not-booting#address":                "reference/stalls#stalls-address",
		"doctor#address":                     "reference/doctor#address",
		"troubleshooting#loader-silent":      "reference/stalls#loader-silent",
		"troubleshooting#alarms":             "reference/doctor#alarms",
		"standalone#resuming":                "without-pxe#resuming",
		"doctor.md":                          "troubleshooting#check-the-node",
		"machines#what-protects-data":        "safeguards",
		"machine-records#one-machine-or-two": "inventory#resolve-an-id-conflict",
		"power#when-it-fails":                "power#when-power-control-fails",
		"command-line#calling-the-api":       "api#calling-the-api",
		"access#roles":                       "access#roles",
		"access#no-such-heading":             "access",
		"project/SECURITY#bmcs":              "development/threats#bmcs",
	} {
		page, anchor, _ := strings.Cut(former, "#")
		address, _ := shippedIndex(t).Locate(Root+page, anchor)
		if address != Root+want {
			t.Errorf("%s leads to %q, want %s", former, address, want)
		}
	}
}
