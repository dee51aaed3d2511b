package takeover

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

func (l linux) HostStorage(inv wire.Inventory) *wire.HostStorage {
	const maxMountInfo = 16 << 20 // a container host has thousands of mounts
	mounts := parseMountInfo(string(l.probe.Bytes("proc/self/mountinfo", maxMountInfo)))
	blocks := newBlockDevices(l.probe, inv.Disks)
	storage := &wire.HostStorage{Root: wire.RootUnknown, Mounts: blocks.listMounts(mounts)}
	storage.ConfigDrives = l.configDrives(inv.Disks, identifyDevice)
	root, isMounted := mountAt(mounts, "/")
	if !isMounted {
		return storage
	}
	if root.filesystem == "overlay" {
		root = blocks.beneathOverlay(root, mounts)
	}
	under := blocks.under(root)
	storage.RootSource = root.source
	storage.Root = under.layout()
	if storage.Root != wire.RootUnknown {
		storage.RootDisks = under.disks()
		storage.Dependents = blocks.dependents(storage.RootDisks, mounts)
	}
	return storage
}

// beneathOverlay returns the mount on a disk that an overlay at / is made of, as with ostree or overlayroot. A live
// system has none, and gets the overlay back.
func (b *blockDevices) beneathOverlay(overlay mount, mounts []mount) mount {
	for _, dir := range append(overlay.layers(), "/sysroot") {
		layer, isMounted := mountAt(mounts, dir)
		isLiveMedium := layer.filesystem == "iso9660" || layer.filesystem == "vfat"
		if isMounted && !isLiveMedium && b.under(layer).layout() != wire.RootOnNoDisk {
			return layer
		}
	}
	return overlay
}

// listMounts lists each file system once, at its first mount point. Bind mounts and containers add nothing.
func (b *blockDevices) listMounts(mounts []mount) (list []wire.Mount) {
	seen := map[string]bool{}
	// The list of a chroot, or of a system that has switched its root, does not begin with /.
	if root, isMounted := mountAt(mounts, "/"); isMounted {
		mounts = append([]mount{root}, mounts...)
	}
	for _, m := range mounts {
		if seen[m.volume()] {
			continue
		}
		seen[m.volume()] = true
		for _, part := range b.under(m).parts {
			if len(list) < wire.MaxMounts {
				list = append(list, wire.Mount{Path: m.path, Filesystem: m.filesystem, Disk: part.disk, Partition: part.number})
			}
		}
	}
	return list
}

// dependents returns the other disks that hold part of a volume which is also on a root disk.
func (b *blockDevices) dependents(root []wire.DiskID, mounts []mount) (others []wire.DiskID) {
	volumes := b.stackedVolumes()
	seen := map[string]bool{}
	for _, m := range mounts {
		if !seen[m.volume()] {
			seen[m.volume()] = true
			volumes = append(volumes, b.under(m))
		}
	}
	isRoot := func(id wire.DiskID) bool { return slices.Contains(root, id) }
	for _, volume := range volumes {
		disks := volume.disks()
		if !slices.ContainsFunc(disks, isRoot) {
			continue
		}
		for _, id := range disks {
			if !isRoot(id) && !slices.Contains(others, id) {
				others = append(others, id)
			}
		}
	}
	return others
}

// under returns where a mounted file system is stored.
func (b *blockDevices) under(m mount) extent {
	if m.filesystem == "zfs" {
		return b.underZFSPool(m.volume())
	}
	// A file system that may have several devices reports a made-up device number, and names them in its source.
	if strings.HasPrefix(m.device, "0:") && !strings.HasPrefix(m.source, "/dev/") {
		return extent{}
	}
	if m.filesystem == "bcachefs" {
		return b.join(b.namesOf(strings.Split(m.source, ":")), false)
	}
	name := lastElement(b.files.Link("sys/dev/block/" + m.device))
	if name == "" {
		name = b.nameOf(m.source)
	}
	if m.filesystem == "btrfs" {
		return b.underBtrfs(name)
	}
	return b.resolve(name)
}
