package recording

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// Anonymous returns the recording as a file in which every value that identifies the machine or its owner is replaced by
// a fake. It fails if an original value remains. It does not modify the recording.
//
// The places that are known to hold an identity are visited twice: to learn the originals, and to replace them.
// Then the originals are replaced wherever else they turn up.
func (r *Recording) Anonymous(private Private) ([]byte, error) {
	whole, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}
	var anonymous Recording
	if err := json.Unmarshal(whole, &anonymous); err != nil {
		return nil, err
	}

	s := newStandIns(r.Inventory.System.UUID)
	s.vendor = r.Inventory.System.Vendor
	for _, name := range private.Names {
		s.host(name)
	}
	s.places(&anonymous)
	for _, part := range []any{&anonymous.Inventory, &anonymous.Readings, anonymous.Answers} { // logs are full of other long numbers
		rewrite(reflect.ValueOf(part), s.learnIDs)
	}
	s.draw()
	s.places(&anonymous)
	s.sweepSectors(anonymous.Answers)
	rewrite(reflect.ValueOf(&anonymous), func(text string) string { return s.sweep(text, everywhere) })

	file, err := anonymous.encode()
	if err != nil {
		return nil, err
	}
	if err := search(file, r, private); err != nil {
		return nil, err
	}
	return file, nil
}

// rewrite passes all text and all data below v through change, also the keys of maps. So it reaches the fields
// that are added later, too.
func rewrite(v reflect.Value, change func(string) string) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(change(v.String()))
	case reflect.Pointer:
		rewrite(v.Elem(), change)
	case reflect.Struct:
		for i := 0; i < v.NumField() && v.Type() != reflect.TypeFor[Command](); i++ {
			if v.Field(i).CanSet() {
				rewrite(v.Field(i), change)
			}
		}
	case reflect.Slice:
		if v.Type() == reflect.TypeFor[Data]() {
			v.SetBytes([]byte(change(string(v.Bytes()))))
			return
		}
		for i := range v.Len() {
			rewrite(v.Index(i), change)
		}
	case reflect.Map:
		for _, name := range v.MapKeys() {
			newName, value := reflect.New(name.Type()).Elem(), reflect.New(v.Type().Elem()).Elem()
			newName.Set(name)
			value.Set(v.MapIndex(name))
			rewrite(newName, change)
			rewrite(value, change)
			v.SetMapIndex(name, reflect.Value{})
			v.SetMapIndex(newName, value)
		}
	}
}

// places visits all that is known to hold an identity.
func (s *standIns) places(r *Recording) {
	s.inventory(&r.Inventory)
	s.readings(&r.Readings)
	r.KernelLog = s.kernelLog(r.KernelLog)
	if f := r.Failure; f != nil {
		f.Error = s.prose(f.Error)
		f.KernelLog = s.kernelLog(f.KernelLog)
	}
	if r.Answers != nil {
		s.answers(r.Answers)
	}
}

// kernelLog is the filter that every kernel log passes, whoever has collected it.
func (s *standIns) kernelLog(lines []string) []string {
	lines = slices.DeleteFunc(lines, isAboutCertificate)
	for i, line := range lines {
		lines[i] = s.prose(line)
	}
	return lines
}

func (s *standIns) inventory(inv *wire.Inventory) {
	sys := &inv.System
	for _, serial := range []*string{&sys.Serial, &sys.BoardSerial, &sys.ChassisSerial, &sys.AssetTag} {
		*serial = s.serial(*serial)
	}
	sys.UUID = s.id(sys.UUID)
	for i := range inv.Memory.DIMMs {
		inv.Memory.DIMMs[i].Serial = s.serial(inv.Memory.DIMMs[i].Serial)
	}
	for i := range inv.Disks {
		d := &inv.Disks[i]
		d.Serial, d.WWN = s.serial(d.Serial), s.wwn(d.WWN)
		s.stored(&d.Contents, d.Arrays, d.UUIDs)
		s.groups(d.Groups)
		for j, b := range d.RevokedBootloaders {
			d.RevokedBootloaders[j].Path = s.bootloaderPath(b.Path)
		}
		if d.Erasing != nil {
			d.Erasing.Device = s.beside(d.Erasing.Device)
		}
	}
	for i := range inv.Detached {
		n := &inv.Detached[i]
		n.Serial, n.Device = s.serial(n.Serial), s.beside(n.Device)
	}
	for i, name := range inv.Unusable {
		inv.Unusable[i] = s.beside(name)
	}
	for i := range inv.Hidden {
		h := &inv.Hidden[i]
		s.serial(serialOfHidden(*h))
		h.Name, h.Device = s.beside(h.Name), s.beside(h.Device)
		h.Disk.Serial, h.Disk.WWN = s.serial(h.Disk.Serial), s.wwn(h.Disk.WWN)
	}
	for i := range inv.NICs {
		n := &inv.NICs[i]
		n.MAC, n.IP = s.id(n.MAC), s.address(n.IP)
	}
	if b := inv.BMC; b != nil {
		b.MAC, b.IP = s.id(b.MAC), s.address(b.IP)
	}
	inv.SecureBootKeys = nil // a public key identifies its owner
	for i, signer := range inv.BootKeys {
		inv.BootKeys[i] = s.signer(signer)
	}
}

// serialOfHidden returns the serial number of an NVMe device that shows no disk, which ends its name.
func serialOfHidden(h wire.HiddenStorage) string {
	if h.Kind != wire.HiddenNoNamespace {
		return ""
	}
	return h.Name[strings.LastIndexByte(h.Name, ' ')+1:]
}

// beside takes a name that has a serial number in it, as after a model.
func (s *standIns) beside(text string) string { return s.sweep(text, besideModels) }

// wwn takes "naa.5000c500a1b2c3d4", and the names that are made of a serial number.
func (s *standIns) wwn(wwn string) string {
	for _, prefix := range []string{"naa.", "eui.", "uuid.", "0x"} {
		if id, found := strings.CutPrefix(wwn, prefix); found {
			return prefix + s.id(id)
		}
	}
	return s.beside(wwn)
}

func (s *standIns) stored(c *wire.Contents, arrays []wire.ArrayPart, uuids []wire.VolumeUUIDs) {
	for i := range c.Partitions {
		p := &c.Partitions[i]
		p.Label, p.FSLabel = s.label(p.Label), s.label(p.FSLabel)
	}
	if m := c.Marker; m != nil {
		m.MachineID, m.TaskID = s.serial(m.MachineID), s.serial(m.TaskID)
		if algorithm, digest, found := strings.Cut(m.Image, ":"); found {
			m.Image = algorithm + ":" + s.id(digest)
		}
	}
	for i := range arrays {
		arrays[i].Array, arrays[i].Member = s.id(arrays[i].Array), s.id(arrays[i].Member)
	}
	for i := range uuids {
		uuids[i].UUID, uuids[i].PartUUID = s.id(uuids[i].UUID), s.id(uuids[i].PartUUID)
		uuids[i].Label = s.label(uuids[i].Label)
	}
}

func (s *standIns) groups(groups []wire.Group) {
	for i, g := range groups {
		groups[i].ID = s.id(g.ID)
		groups[i].Name = s.label(g.Name)
		groups[i].Array = s.id(g.Array)
	}
}

// commonLabels are given by installers and images. They name nobody, and the planner goes by some of them.
const commonLabels = "|efi|esp|uefi|bios|boot|root|rootfs|swap|home|var|data|oem|primary|cidata|cidata-old|config-2|cloudimg-rootfs|" +
	"meta|state|ephemeral|bios-boot|efi-system|usr-a|usr-b|oem-config|reserved|powerpc-prep-boot|efi system partition|efi system|" +
	"bios boot partition|linux filesystem|linux lvm|linux raid|linux swap|basic data partition|microsoft reserved partition|" +
	"system reserved|recovery|pve|pbs|pmg|pdm|rpool|" + wire.SampleLabel + "|"

func (s *standIns) label(label string) string {
	lower := strings.ToLower(label)
	unnumbered := strings.TrimRight(lower, "-12") // the halves of a mirror
	if strings.Contains(commonLabels, "|"+lower+"|") || strings.Contains(commonLabels, "|"+unnumbered+"|") {
		return label
	}
	if set, isOurs := strings.CutPrefix(label, wire.DataPrefix); isOurs {
		return wire.DataPrefix + s.label(set)
	}
	return s.word(label)
}

func (s *standIns) readings(r *wire.Readings) {
	for i := range r.Disks {
		id, place := &r.Disks[i].Disk, &r.Disks[i].Place
		id.Serial, id.WWN = s.serial(id.Serial), s.wwn(id.WWN)
		place.Enclosure = s.wwn(place.Enclosure)
	}
	for i := range r.Ports {
		p := &r.Ports[i]
		p.MAC = s.id(p.MAC)
		if n := p.Neighbour; n != nil {
			n.Switch, n.Chassis = s.peer(n.Switch), s.peer(n.Chassis)
			n.Port, n.Description = s.port(n.Port), s.port(n.Description)
		}
	}
}
