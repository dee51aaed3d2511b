package wire

import "strings"

// reasonTexts pairs each fault that agents report with its display text. A * stands for any text.
//
// The reported form is permanent: an accepted fault stays accepted only while agents of every version report it in
// the same words. The display text may change at any time.
var reasonTexts = [][2]string{
	{"it predicts its own failure*", "SMART predicts a failure*"},
	{"it expects to fail soon*", "SMART predicts a failure*"}, // simulated machines of earlier releases
	{"it cannot read *", "* cannot be read"},
	{"it has had *", "*"},
	{"it has replaced *", "* reallocated"},
	{"its rated endurance is used up*", "rated write endurance is exhausted*"},
	{"its spare blocks are used up*", "spare capacity is below the threshold*"},
	{"its temperature is outside its limits*", "temperature is out of range*"},
	{"it reports that it is no longer reliable*", "SMART reports degraded reliability*"},
	{"it has become read-only*", "the disk switched to read-only mode*"},
	{"its protection against a loss of power has failed*", "power-loss protection failed*"},
	{"its persistent memory has become unreliable*", "the persistent memory region is unreliable*"},
	{"it reports a *", "SMART reports a *"},
	{"its last self-test failed*", "the last SMART self-test failed*"},
	{"it cannot be read at byte *", "read error at byte *"},
	{"it has not answered a read for *", "a read timed out after *"},
	{"* GiB of its modules are not in use", "* GiB of installed memory is unavailable"},
	{"it did not keep what was written (wrong words: *)", "read-back verification failed (mismatched words: *)"},
	{"the test brought *", "the test triggered *"},
	{"it runs at *", "negotiated *"},
	{"it has received * damaged frame", "* corrupt frame received"},
	{"it has received * damaged frames", "* corrupt frames received"},
	{"* transfers from the node broke off", "* transfers from the node were interrupted"},
}

// ReasonText returns the display text for the Reason of a reading or test. Unknown reasons are returned unchanged.
func ReasonText(reason string) string {
	if reason == "" {
		return ""
	}
	faults := strings.Split(reason, "; ")
	for i, fault := range faults {
		faults[i] = faultText(fault)
	}
	return strings.Join(faults, "; ")
}

func faultText(fault string) string {
	for _, pair := range reasonTexts {
		prefix, suffix, _ := strings.Cut(pair[0], "*")
		rest, hasPrefix := strings.CutPrefix(fault, prefix)
		value, hasSuffix := strings.CutSuffix(rest, suffix)
		if hasPrefix && hasSuffix {
			return strings.Replace(pair[1], "*", value, 1)
		}
	}
	return fault
}
