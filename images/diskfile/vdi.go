package diskfile

import "encoding/binary"

// vdi is a disk of VirtualBox, version 1.1 of its header.
type vdi struct {
	file  file
	table int64 // where the map of blocks is
	data  int64 // where the first block is
	block int64 // bytes of a block
	extra int64 // bytes before the data of each
}

func openVDI(f file) (layout, int64, error) {
	h, err := f.part(0, sectorBytes)
	if err != nil {
		return nil, 0, err
	}
	if len(h) < sectorBytes {
		return nil, 0, refuse("a VDI image with a truncated header")
	}
	le := binary.LittleEndian
	if version := le.Uint32(h[0x44:]); version>>16 != 1 {
		return nil, 0, refuse("a VDI image with unsupported version %d.%d; convert it: qemu-img convert -O qcow2 IN OUT", version>>16, version&0xffff)
	}
	if kind := le.Uint32(h[0x4c:]); kind != 1 && kind != 2 { // dynamic, fixed
		return nil, 0, refuse("a differencing VDI image (snapshot) that depends on its parent; clone the disk in VirtualBox and import the clone")
	}
	size, blocks := le.Uint64(h[0x170:]), int64(le.Uint32(h[0x180:]))
	v := &vdi{file: f, table: int64(le.Uint32(h[0x154:])), data: int64(le.Uint32(h[0x158:])), block: int64(le.Uint32(h[0x178:])), extra: int64(le.Uint32(h[0x17c:]))}
	if v.block < sectorBytes || size > 1<<47 || int64(size) > blocks*v.block {
		return nil, 0, refuse("a damaged VDI image: invalid header (%d blocks of %d bytes, disk size %d)", blocks, v.block, size)
	}
	return v, int64(size), nil
}

func (v *vdi) find(off int64) (extent, error) {
	var b [4]byte
	if err := v.file.read(b[:], v.table+off/v.block*4); err != nil {
		return extent{}, err
	}
	within := off % v.block
	const firstUnused = 1<<32 - 2 // discarded, and above it never written
	block := binary.LittleEndian.Uint32(b[:])
	if block >= firstUnused {
		return hole(v.block - within), nil
	}
	return extent{length: v.block - within, at: v.data + int64(block)*(v.block+v.extra) + v.extra + within}, nil
}
