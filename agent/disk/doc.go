// Package disk reads disks and disk images: partition tables, file system and RAID signatures, and
// files on FAT and ext. It also writes partition tables and FAT volumes.
//
// Import, plan, install and inventory share it, so they all see the same partitions. It follows
// Linux and uses only the standard library. Every byte it reads is untrusted. Its names and read
// errors end up in plans, so rewording them invalidates approvals.
package disk
