package netboot

import "testing"

func TestIdentity(t *testing.T) {
	t.Parallel()
	for in, want := range map[string]string{
		"52:54:00:AB:cd:0e":                     "52:54:00:ab:cd:0e",
		"52-54-00-ab-cd-0e":                     "52:54:00:ab:cd:0e",
		"5254.00ab.cd0e":                        "52:54:00:ab:cd:0e",
		"01:54:00:ab:cd:0e":                     "", // a group
		"00:00:00:00:00:00":                     "",
		"${net0/mac}":                           "",
		"52:54:00:ab:cd:0e\nchain http://evil/": "",
		"":                                      "",
	} {
		if got, ok := ParseMAC(in); got != want || ok != (want != "") {
			t.Errorf("ParseMAC(%q) = %q, %v; want %q", in, got, ok, want)
		}
	}
	for in, want := range map[string]string{
		"12345678-ABCD-efcd-0102-030405060708": "12345678-abcd-efcd-0102-030405060708",
		"12345678abcdefcd0102030405060708":     "",
		"00000000-0000-0000-0000-000000000000": "",
		"ffffffff-ffff-ffff-ffff-ffffffffffff": "",
		"12345678-abcd-efcd-0102-03040506070g": "",
		"123456-78abcd-efcd-0102-030405060708": "",
	} {
		if got, ok := ParseUUID(in); got != want || ok != (want != "") {
			t.Errorf("ParseUUID(%q) = %q, %v; want %q", in, got, ok, want)
		}
	}
	m := Machine{UUID: uuidFromOption97(append([]byte{0}, testUUID[:]...))}
	if got := m.UUIDs(); len(got) != 2 || got[0] != "78563412-cdab-efcd-0102-030405060708" || got[1] != "12345678-abcd-cdef-0102-030405060708" {
		t.Errorf("both readings: %q", got)
	}
	if got := uuidFromOption97([]byte{1, 2, 3}); got != "" {
		t.Errorf("a UUID from three bytes: %q", got)
	}
}
