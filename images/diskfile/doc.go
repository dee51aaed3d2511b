// Package diskfile reads virtual disk formats, and writes qcow2. It reads on demand from any
// io.ReaderAt, and never opens another file that a header names. A new format is a layout in a
// file of its own, with a case in Detect and in Open.
//
// An import accepts these formats, nested up to five deep (such as a qcow2 in an xz):
//
//   - A raw disk with a partition table, whatever its file is called. A length that is not a
//     whole number of sectors is padded with zeros.
//   - qcow2, versions 2 and 3, its clusters packed with zlib or zstd or not at all, also
//     when the file is called .img. VMDK in one file: monolithic sparse and
//     stream-optimized. VHD, fixed and dynamic. VHDX, fixed and dynamic, with sectors of
//     512 and 4096 bytes. VDI, fixed and dynamic.
//   - Packed with gzip, xz, zstd, bzip2 or lz4, in one part or several. Anything after
//     good gzip or bzip2 data does no harm.
//   - An archive that holds one disk image, in any of these forms, and up to 100 other
//     files: tar, also packed, OVA, and zip (stored or deflated, also beyond 4 GB).
//
// The image has the digest of the raw disk, whatever it came in. A VHD may be some
// sectors longer than the disk it was made of, since its size is a whole number of
// cylinders.
//
// What it refuses, each by name and with what to do instead: a disk that needs another
// file (a backing file, an external data file, a parent, a VMDK in several files) or a
// key; a VHDX whose log has changes that are not in the disk yet; an archive with two
// disks; ISOs, which machines are booted from by `lpmos profile add NAME --from-iso FILE`;
// file systems without a partition table; Windows' WIM, squashfs, kernels, web pages,
// checksum lists, torrents and other texts; QED, Parallels, 7z and rar.
//
// Limits: 64 GiB for the disk, refused at once where a header or the length of the file
// says more; a dictionary of 128 MiB (xz -9, zstd --ultra -22 and --long=27 stay within
// it). The formats of virtual machines, and zip, need a copy of the file in the node's
// data directory while they are read, so the file has to fit there beside the image.
// Parts of the disk that hold nothing take no space, whatever size the disk has.
package diskfile
