package diskfile

import "encoding/binary"

// vhd is a dynamic disk of the Virtual Hard Disk Image Format Specification 1.0. A fixed
// one is a raw disk with a footer, see FixedVHD.
type vhd struct {
	file   file
	table  int64 // where the block allocation table is
	blocks int64 // how many entries it has
	block  int64 // bytes of a block
	bitmap int64 // bytes before its data that say which sectors were written
}

func openVHD(f file) (layout, int64, error) {
	footer, err := f.part(0, sectorBytes)
	if err != nil {
		return nil, 0, err
	}
	if len(footer) < sectorBytes {
		return nil, 0, refuse("a VHD image with a truncated header")
	}
	be := binary.BigEndian
	switch kind := be.Uint32(footer[60:]); kind {
	case 3:
	case 4:
		return nil, 0, refuse("a differencing VHD; merge it into its parent in Hyper-V or with Merge-VHD, and import the result")
	default:
		return nil, 0, refuse("a VHD image of an unknown type (%d); convert it: qemu-img convert -O qcow2 IN OUT", kind)
	}
	h := make([]byte, 64)
	if err := f.read(h, int64(be.Uint64(footer[16:]))); err != nil {
		return nil, 0, err
	}
	size := be.Uint64(footer[48:])
	v := &vhd{file: f, table: int64(be.Uint64(h[16:])), blocks: int64(be.Uint32(h[28:])), block: int64(be.Uint32(h[32:]))}
	if string(h[:8]) != "cxsparse" || v.block < sectorBytes || v.block&(v.block-1) != 0 || size > 1<<47 || int64(size) > v.blocks*v.block {
		return nil, 0, refuse("a damaged VHD image: invalid header (%d blocks of %d bytes, disk size %d)", v.blocks, v.block, size)
	}
	const perByte = 8 * sectorBytes
	v.bitmap = (v.block/perByte + sectorBytes - 1) / sectorBytes * sectorBytes
	v.bitmap = max(v.bitmap, sectorBytes)
	return v, int64(size), nil
}

func (v *vhd) find(off int64) (extent, error) {
	var b [4]byte
	if err := v.file.read(b[:], v.table+off/v.block*4); err != nil {
		return extent{}, err
	}
	within := off % v.block
	sector := binary.BigEndian.Uint32(b[:])
	if sector == 1<<32-1 {
		return hole(v.block - within), nil
	}
	return extent{length: v.block - within, at: int64(sector)*sectorBytes + v.bitmap + within}, nil
}
