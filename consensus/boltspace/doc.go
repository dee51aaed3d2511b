// Package boltspace allocates disk blocks for a bbolt file ahead of its use, so that it can be written on a full disk.
//
// bbolt grows a file by truncating it to a larger size, which allocates nothing and keeps blocks that lie beyond the
// old end. Blocks inside the file cannot be taken by another program, unlike those that a ballast file would give
// back. Copy-on-write filesystems (btrfs, ZFS) need new blocks for every write, so nothing is guaranteed there.
package boltspace
