package lease

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"

	agentwire "github.com/lpmos/lpmos/agent/wire"
)

// sumLen is the length of a record's checksum: "#" and eight digits behind the JSON.
const sumLen = 9

func leaseSum(mac string, b []byte) string {
	return fmt.Sprintf("#%08x", crc32.Update(crc32.ChecksumIEEE([]byte(mac)), crc32.IEEETable, b))
}

func writeLease(lease Lease) ([]byte, error) {
	b, err := json.Marshal(lease)
	return append(b, leaseSum(lease.MAC, b)...), err
}

// readLease decodes a record. Those of older versions have no checksum.
func readLease(key, value []byte) (lease Lease, err error) {
	if at := len(value) - sumLen; at > 0 && value[len(value)-1] != '}' {
		if string(value[at:]) != leaseSum(string(key), value[:at]) {
			return lease, errors.New("checksum mismatch")
		}
		value = value[:at]
	}
	if err := json.Unmarshal(value, &lease); err != nil {
		return lease, err
	}
	if mac, err := agentwire.ParseMAC(lease.MAC); err != nil || mac != lease.MAC || mac != string(key) || !lease.Addr.Is4() {
		return lease, errors.New("not a valid lease")
	}
	return lease, nil
}
