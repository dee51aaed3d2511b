package health

import (
	"fmt"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/wire"
)

// A few frames are damaged whenever a link comes up. Ethernet allows for one in 10^8 after that.
const (
	leastDamaged     = 10
	framesPerDamaged = 1_000_000
)

// port grades the current state of a NIC's link, because the state in the inventory may be out of date.
func (r *Reader) port(card wire.NIC) wire.Port {
	dir := folder{r.files(), "sys/class/net/" + card.Name}
	p := wire.Port{MAC: card.MAC, Link: text(dir, "carrier") == "1", Grade: wire.GradeUnknown}
	if !p.Link {
		p.Reason = "no link"
		return p
	}
	// These claim half duplex, and the speed of the bus.
	if quirks.HasUSBClassDriver(card) {
		p.Reason = "USB NICs do not report a reliable link speed"
		return p
	}

	var faults []string
	doubt := "the NIC does not report its link speed"
	if speed := number(dir, "speed"); speed > 0 && speed < 10_000_000 { // else -1, signed or not
		p.SpeedMbps, doubt = int(speed), ""
		if possible := r.commonSpeed(card.Name); p.SpeedMbps < possible {
			faults = append(faults, fmt.Sprintf("it runs at %s, though both ends offer %s", speedText(p.SpeedMbps), speedText(possible)))
		}
		if text(dir, "duplex") == "half" {
			faults = append(faults, "it runs at half duplex")
		}
	}
	damaged := number(dir, "statistics/rx_crc_errors")
	if damaged >= leastDamaged && damaged > number(dir, "statistics/rx_packets")/framesPerDamaged {
		faults = append(faults, "it has received "+plain.Count(damaged, "damaged frame"))
	}
	p.Grade, p.Reason = verdict(faults, doubt)
	return p
}

func speedText(mbps int) string {
	if mbps < 1000 {
		return fmt.Sprintf("%d Mbit/s", mbps)
	}
	return fmt.Sprintf("%g Gbit/s", float64(mbps)/1000)
}
