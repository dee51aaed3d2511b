package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/agent/wire"
)

// The simulated installer finds its disks as a real one does, through udev. This model of udev's rules shares no code
// with the node, so that a name which the node makes up fails here too.

var (
	diskLink   = lazyregexp.New(`/dev/disk/by-(?:id|path)/[\w.:-]+`)
	diskFilter = lazyregexp.New(`(?m)^filter\.(\w+) *= *"([^"]*)"`) // Proxmox's
	diskWord   = lazyregexp.New(`[\w.:/-]+`)
	ataPort    = lazyregexp.New(`-ata-\d+`)
	// takesAnyDisk matches commands with which an installer chooses a disk by itself.
	takesAnyDisk = lazyregexp.New(`clearpart|partman-auto|--firstdisk`)
)

// udevDisk is what udev 252 knows of a disk (60-persistent-storage.rules).
type udevDisk struct {
	links      []string
	properties map[string]string
}

func udevDiskOf(d wire.Disk) udevDisk {
	u := udevDisk{properties: map[string]string{}}
	set := func(key, value, linkPrefix string) {
		if value != "" {
			u.properties[key] = value
			u.links = append(u.links, "/dev/disk/"+linkPrefix+value)
		}
	}
	switch {
	case strings.HasPrefix(d.Name, "nvme"), d.Transport == "nvme":
		set("ID_WWN", d.WWN, "by-id/nvme-")
	case strings.HasPrefix(d.Name, "vd"):
		set("ID_SERIAL", d.Serial, "by-id/virtio-")
	case d.Transport != "usb":
		set("ID_WWN_WITH_EXTENSION", strings.Replace(d.WWN, "naa.", "0x", 1), "by-id/wwn-")
	}
	path := d.Path
	if port := ataPort.FindStringIndex(path); port != nil {
		set("ID_PATH_ATA_COMPAT", path[:port[1]], "by-path/")
		if port[1] == len(path) {
			path += ".0"
		}
	}
	set("ID_PATH", path, "by-path/")
	return u
}

// disksNamedIn returns the indexes of the disks that an installer with these answer files would write.
func disksNamedIn(text string, disks []wire.Disk) (named []int, err error) {
	known := make([]udevDisk, len(disks))
	for i, d := range disks {
		known[i] = udevDiskOf(d)
	}
	for _, link := range diskLink.FindAllString(text, -1) {
		at := slices.IndexFunc(known, func(u udevDisk) bool { return slices.Contains(u.links, link) })
		if at < 0 {
			return nil, fmt.Errorf("the installer finds no disk %s", link)
		}
		named = append(named, at)
	}
	_, diskSetup, _ := strings.Cut(text, "[disk-setup]") // the section for the network has filters too
	diskSetup, _, _ = strings.Cut(diskSetup, "\n[")
	for _, filter := range diskFilter.FindAllStringSubmatch(diskSetup, -1) {
		at := slices.IndexFunc(known, func(u udevDisk) bool { return u.properties[filter[1]] == filter[2] })
		if at < 0 {
			return nil, fmt.Errorf("the installer's %s matches no disk", filter[0])
		}
		named = append(named, at)
	}
	// A script may look up a disk by a property's value, or use the kernel's name.
	words := diskWord.FindAllString(text, -1)
	for i, u := range known {
		if slices.ContainsFunc(words, func(word string) bool { return word == "/dev/"+disks[i].Name || u.hasValue(word) }) {
			named = append(named, i)
		}
	}
	switch {
	case len(named) > 0:
		slices.Sort(named)
		return slices.Compact(named), nil
	case len(disks) > 0 && takesAnyDisk.MatchString(text):
		return []int{0}, nil
	}
	return nil, errors.New("the boot profile names no disk, and only installers are simulated")
}

func (u udevDisk) hasValue(text string) bool {
	for _, value := range u.properties {
		if value == text {
			return true
		}
	}
	return false
}
