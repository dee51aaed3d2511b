// Package images keeps OS images as bytes named by their digest, on every node.
//
// An image is a manifest: a list of 4 MiB pieces of raw disk, each named by the
// SHA-256 of its raw bytes. A chunk lies on disk, and travels, as one gzip
// member; a chunk of zeros has the empty name and no bytes anywhere. The same
// chunks serve installing, resuming, checking and copying between nodes, and
// plain HTTP is good enough to carry them, because whoever receives one checks
// it against its name, or against hashes from a node that has done so.
//
// Store (store_*.go) keeps chunks and manifests in a directory and survives a crash at any moment.
// Import (import_*.go) turns a disk image into chunks and refuses what no machine could boot. To
// add a format: compression goes in internal/codec, archives in import_archive.go, and virtual
// disks in package diskfile. Fetcher (fetch_*.go) downloads images. Scheduler tells an
// installing machine which chunk to fetch next and from where.
//
// The cluster decides which images exist, and Replicator (replica_*.go) makes the store follow. It
// copies what is missing from any node that has it, manifest first: in parallel, verified,
// rate-limited, and never into the space reserved for the log. A restarted node resumes. Unwanted
// images are deleted only after the cluster confirms it, since they may be the last copy; an
// import is left alone until the fleet knows it.
//
// A chunk that a machine needs is fetched from another node on demand, with priority and no rate
// limit, so that any node can install any image at once (Replicator.Handler). Other nodes get what
// is here and nothing else, or two that lack the same chunk would ask each other forever
// (Store.PeerHandler). What is damaged on disk is found when it is first served, when a machine or
// a node complains, or by Verify; it then counts as missing and is fetched again.
package images
