// Package install writes an approved operating system image to the disk, or the pair of disks, that a person
// agreed to erase, and makes it bootable.
//
// [Run] does it in the four stages of package wire. Up to the first destructive
// byte everything is only checked: that the grant is what was approved, that
// exactly one disk of the machine has the approved identity and still holds
// what the person was shown, that the image fits and is a disk image. Then old
// signatures are wiped, the chunks that the disk lacks (reuse.go) are fetched, verified and written
// with the first-boot seed (write.go), the written bytes read back from the medium (verify.go), and the
// partition table put in place.
//
// The image's first chunk, which carries the boot sector and the partition table, stays in memory
// until all else is on the disk, and its first sector is written last. A disk whose install was
// interrupted is therefore never taken for a bootable one. A journal near the disk's end lets the
// same grant resume where it stopped, and keeps a used grant from being used again.
//
// A mirror is the same install on two disks at once, with the metadata of Linux RAID over the ends of its
// partitions (mirror.go). A new data disk gets one blank partition (data_disks.go). Every such disk has its
// own journal, and all lose their first sectors before anything else and get them back last (commit.go).
//
// An image may ask for encryption. Its chunks are then encrypted on their way to the disk (encryption.go).
//
// A plan may also empty disks, beside the install or in its place. They are claimed and compared in the
// same way (empty.go), and package erase does the rest.
//
// The package runs no code out of the image, starts no programs and needs
// nothing but the standard library.
package install
