package recording

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"path"
	"strings"
	"unicode/utf8"

	"github.com/lpmos/lpmos/agent/diskcmd"
	"github.com/lpmos/lpmos/agent/sbat"
)

// This file finds identities in the raw answers, and changes them in place. What only a maker can interpret may
// hold one too, and is blanked.

func (s *standIns) answers(a *Answers) {
	a.BootMAC = s.id(a.BootMAC)
	for name, data := range a.Files {
		a.Files[name] = s.file(name, data)
	}
	for _, target := range a.Links {
		s.learnGroups(target, everywhere) // Hyper-V names devices by UUIDs
	}
	for _, card := range a.Cards {
		card.IP = s.address(card.IP)
		for _, frame := range card.LLDP {
			s.lldp(frame)
		}
	}
	for _, d := range a.Disks {
		if d.Stored != nil {
			s.stored(&d.Stored.Contents, d.Stored.Arrays, d.Stored.UUIDs)
			s.groups(d.Stored.Groups)
			s.bootloaders(d.Stored.Bootloaders, sbat.ParseVariable(a.Files[sbatLevelFile]))
		}
		for i := range d.Commands {
			d.Commands[i].edit(s.diskAnswer)
		}
	}
	for i := range a.BMC {
		a.BMC[i].edit(s.bmcAnswer)
	}
}

// edit lets change see the data with the zeros at its end.
func (e *Exchange) edit(change func(Command, []byte)) {
	const page = 4096
	data := make([]byte, (len(e.Data)/page+1)*page)
	copy(data, e.Data)
	change(e.Command, data)
	e.Data = bytes.TrimRight(data, "\x00")
}

// field is data[from:to], or as much of that as there is.
func field(data []byte, from, to int) []byte { return data[min(from, len(data)):min(to, len(data))] }

func inPlace(field []byte, change func(string) string) { copy(field, change(string(field))) }

func (s *standIns) file(name string, data []byte) []byte {
	base := path.Base(name)
	switch {
	case name == "sys/firmware/dmi/tables/DMI":
		s.smbios(data)
	case name == sbatLevelFile: // a public revocation list
	case strings.HasPrefix(name, "sys/firmware/efi/efivars/") && len(data) > 8: // the short ones are switches
		return s.signatureLists(data)
	case strings.HasPrefix(base, "vpd_pg"):
		s.vpd(data)
	case base == "inquiry":
		s.inquiry(data)
	case strings.Contains(base, "serial") || strings.HasSuffix(base, "asset_tag"):
		inPlace(data, s.serial)
	case base == "wwid" && bytes.HasPrefix(data, []byte("nvme.")):
		return s.madeUpWWID(data)
	case base == "wwid" || strings.HasSuffix(base, "nqn"):
		s.learnGroups(string(data), everywhere)
		inPlace(data, s.beside)
	case utf8.Valid(data):
		s.learnGroups(string(data), everywhere)
	}
	return data
}

// madeUpWWID takes "nvme.VENDOR-SERIAL-MODEL-NSID", in which Linux writes the serial number and the model in hex.
func (s *standIns) madeUpWWID(data []byte) []byte {
	parts := strings.Split(string(data), "-")
	if len(parts) == 4 {
		serial, _ := hex.DecodeString(parts[1])
		parts[1] = hex.EncodeToString([]byte(s.serial(string(serial))))
	}
	return []byte(strings.Join(parts, "-"))
}

// vpd takes a page of vital product data (SPC-4, section 7.8).
func (s *standIns) vpd(page []byte) {
	if len(page) < 4 {
		return
	}
	body := field(page, 4, 4+int(binary.BigEndian.Uint16(page[2:])))
	switch number := page[1]; {
	case number == 0x80:
		inPlace(body, s.serial)
	case number == 0x83:
		s.designators(body)
	case number == 0x89 && len(page) >= 60+512: // ATA Information (SAT-3, section 12.4.2)
		s.ataIdentity(page[60 : 60+512])
	case number != 0 && number&0xf0 != 0xb0: // those are limits and characteristics
		clear(body)
	}
}

func (s *standIns) designators(list []byte) {
	const binaryCode, vendorSpecific, t10 = 1, 0, 1
	for len(list) >= 4 {
		id := field(list, 4, 4+int(list[3]))
		switch kind := list[1] & 0x0f; {
		case list[0]&0x0f == binaryCode && len(id) >= 8:
			s.binaryID(id)
		case list[0]&0x0f == binaryCode: // the number of a port or a group
		case kind == vendorSpecific:
			inPlace(id, s.serial)
		case kind == t10: // a vendor, and then anything that ends in a serial number
			words := strings.Fields(string(field(id, 8, len(id))))
			if len(words) > 0 {
				last := words[len(words)-1]
				inPlace(id[bytes.LastIndex(id, []byte(last)):], s.serial)
			}
		default:
			s.learnGroups(string(id), everywhere)
			inPlace(id, s.beside)
		}
		list = list[4+len(id):]
	}
}

// inquiry takes the standard data, where some makers put a part of the serial number.
func (*standIns) inquiry(data []byte) {
	clear(field(data, 36, 56))
	clear(field(data, 96, len(data)))
}

func (s *standIns) diskAnswer(c Command, data []byte) {
	const inquiry, vitalData = 0x12, 1
	nvme, isNVMe := c.nvme()
	ata, isATA := diskcmd.ParseATACommand(diskcmd.SCSICommand{CDB: []byte(c.SCSI)})
	isInquiry := len(c.SCSI) > 1 && c.SCSI[0] == inquiry
	switch {
	case isNVMe && nvme.Opcode == diskcmd.NVMeIdentify:
		s.nvmeIdentity(byte(nvme.CDW10), data)
	case isATA && ata.Command == diskcmd.ATAIdentify:
		s.ataIdentity(data[:512])
	case isInquiry && c.SCSI[1]&vitalData != 0:
		s.vpd(data)
	case isInquiry:
		s.inquiry(data)
	}
}

// nvmeIdentity takes the 4096 bytes of an answer to Identify (NVMe 1.4, section 5.15.2).
func (s *standIns) nvmeIdentity(cns byte, data []byte) {
	switch cns {
	case diskcmd.CNSController:
		inPlace(data[4:24], s.serial)
		s.binaryID(data[112:128]) // FGUID
		// The last part of the subsystem's name is unique in a way that its maker has chosen.
		nqn := bytes.TrimRight(data[768:1024], "\x00")
		inPlace(nqn[bytes.IndexByte(nqn, ':')+1:], s.word)
		clear(data[3072:])
	case diskcmd.CNSNamespace, diskcmd.CNSAllocatedNamespace:
		s.binaryID(data[104:120]) // NGUID
		s.binaryID(data[120:128]) // EUI64
		clear(data[384:])
	case diskcmd.CNSActiveNamespaces, diskcmd.CNSAllocatedNamespaces:
	default:
		clear(data)
	}
}

// ataIdentity takes the answer to IDENTIFY DEVICE (ACS-3, table 45).
func (s *standIns) ataIdentity(sector []byte) {
	editSector(sector, func(plain []byte) {
		inPlace(plain[2*10:2*20], s.serial)
		s.binaryID(plain[2*108 : 2*112])
		clear(plain[2*129 : 2*160])           // vendor specific
		inPlace(plain[2*176:2*196], s.serial) // the media serial number
	})
}

// editSector lets change see a sector of ATA data in plain order. Its checksum stays right, or as wrong as it was.
func editSector(sector []byte, change func(plain []byte)) {
	before := diskcmd.Checksum(sector)
	plain := swapped(sector)
	change(plain)
	copy(sector, swapped(plain))
	if before == 0 || sector[510] == 0xa5 {
		sector[511] += before - diskcmd.Checksum(sector)
	}
}

// sweepSectors replaces the originals in ATA's logs, some of which repeat the disk's identity.
func (s *standIns) sweepSectors(a *Answers) {
	if a == nil {
		return
	}
	sweep := func(text string) string { return s.sweep(text, everywhere) }
	sweepLog := func(c Command, data []byte) {
		for isATA := c.SCSI != "" && c.SCSI[0] == diskcmd.ATAPassThrough; isATA && len(data) > 0; data = data[512:] {
			editSector(data[:512], func(plain []byte) {
				inPlace(plain, sweep)
				copy(plain, swapped([]byte(sweep(string(swapped(plain))))))
			})
		}
	}
	for _, d := range a.Disks {
		for i := range d.Commands {
			d.Commands[i].edit(sweepLog)
		}
	}
}

// bmcAnswer takes those to Get LAN Configuration Parameters (IPMI 2.0, section 23.2), which begin with a revision.
func (s *standIns) bmcAnswer(c Command, data []byte) {
	const address, mac = 3, 5
	if len(c.IPMI) < 4 || c.IPMI[:2] != "\x0c\x02" {
		return
	}
	switch c.IPMI[3] {
	case address:
		s.binaryAddress(data[1:5])
	case mac:
		s.binaryID(data[1:7])
	}
}

// lldp takes an Ethernet frame (IEEE 802.1AB, section 8).
func (s *standIns) lldp(frame []byte) {
	const chassis, port, timeToLive, description, name, system, capabilities, management, organization = 1, 2, 3, 4, 5, 6, 7, 8, 127
	s.binaryID(field(frame, 6, 12))
	rest := field(frame, 14, len(frame))
	for len(rest) >= 2 && rest[0]>>1 != 0 {
		kind, value := rest[0]>>1, field(rest, 2, 2+int(binary.BigEndian.Uint16(rest)&0x1ff))
		rest = rest[2+len(value):]
		switch kind {
		case chassis:
			s.lldpID(value, 4, 5, s.peer)
		case port:
			s.lldpID(value, 3, 4, s.port)
		case description:
			inPlace(value, s.port)
		case name:
			inPlace(value, s.peer)
		case system:
			inPlace(value, s.prose)
		case management:
			s.lldpManagement(value)
		case organization:
			if !isAboutTheLink(value) {
				clear(field(value, 4, len(value))) // names of VLANs, places and serial numbers
			}
		case timeToLive, capabilities:
		default:
			clear(value)
		}
	}
	clear(rest)
}

// lldpID takes the id of a chassis or a port, whose first byte says what it is.
func (s *standIns) lldpID(value []byte, isMAC, isAddress byte, text func(string) string) {
	id := field(value, 1, len(value))
	isText := utf8.Valid(id) && !bytes.ContainsFunc(bytes.TrimRight(id, "\x00"), func(r rune) bool { return r < ' ' })
	switch {
	case len(id) == 0:
	case value[0] == isAddress && (len(id) == 1+4 || len(id) == 1+16):
		s.binaryAddress(id[1:])
	case value[0] == isMAC && len(id) == 6, !isText:
		s.binaryID(id)
	default:
		inPlace(id, text)
	}
}

// lldpManagement takes a length, a family and an address, and then the number of an interface.
func (s *standIns) lldpManagement(value []byte) {
	const ipv4, ipv6 = 1, 2
	if len(value) < 2 || value[0] == 0 {
		return
	}
	address := field(value, 2, 1+int(value[0]))
	if value[1] == ipv4 && len(address) == 4 || value[1] == ipv6 && len(address) == 16 {
		s.binaryAddress(address)
	} else {
		s.binaryID(address)
	}
}

// isAboutTheLink is true of IEEE 802.3's fields, and of those of IEEE 802.1 for the VLAN's number and aggregation.
func isAboutTheLink(value []byte) bool {
	name := string(field(value, 0, 4))
	return strings.HasPrefix(name, "\x00\x12\x0f") || name == "\x00\x80\xc2\x01" || name == "\x00\x80\xc2\x07"
}
