// Package trust manages keys: a cluster's certificate authority, node certificates, the shared secret,
// join tokens, and their files on disk. It uses neither the network nor the log.
//
// A node is its key: a new node's id is made from its public key, so nobody can
// ask for a certificate of a node whose key they do not hold, not even with the
// token it joined with.
//
// Randomness is not passed in: the standard library takes it only from the system, and a caller that
// could supply a source could supply a bad one.
package trust
