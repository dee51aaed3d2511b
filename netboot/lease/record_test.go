package lease

import (
	"net/netip"
	"testing"
	"time"

	agentwire "github.com/lpmos/lpmos/agent/wire"
)

// FuzzLease: any record that parses could have been written, and records round-trip.
func FuzzLease(f *testing.F) {
	good, err := writeLease(Lease{MAC: macA, Addr: netip.MustParseAddr("10.77.0.100"), Until: time.Unix(1700000000, 0).UTC()})
	if err != nil {
		f.Fatal(err)
	}
	f.Add([]byte(macA), good)
	f.Add([]byte(macA), good[:len(good)-sumLen])
	f.Add([]byte(macA), []byte(`{"mac":"`+macA+`","addr":"::1"}`))
	f.Add([]byte(macA), []byte(`{"mac":"52:54:00:00:00:0A","addr":"10.77.0.100"}`))
	f.Add([]byte("x"), []byte("#00000000"))
	f.Fuzz(func(t *testing.T, key, value []byte) {
		lease, err := readLease(key, value)
		if err != nil {
			return
		}
		if mac, err := agentwire.ParseMAC(lease.MAC); err != nil || mac != lease.MAC || !lease.Addr.Is4() {
			t.Fatalf("read %+v", lease)
		}
		again, err := writeLease(lease)
		if err != nil {
			return // a year that JSON has no form for
		}
		if back, err := readLease([]byte(lease.MAC), again); err != nil || back.Addr != lease.Addr || !back.Until.Equal(lease.Until) {
			t.Fatalf("%+v, %v", back, err)
		}
	})
}
