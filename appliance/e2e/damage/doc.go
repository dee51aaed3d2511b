// Package damage tests a node whose data directory has a damaged file. It has no code of its own.
//
// Whole nodes (appliance.Join) first write data directories, which are copied after crashes, after clean stops and
// after a recovery. A round then damages one file of each kind that these contain, by a bit flip or a truncation, and
// starts a node on each result. The node must either serve the records that it has acknowledged, and raise an alarm
// for any that it cannot, or refuse to start and name the file and the fix. No address may be leased twice.
//
// The networks, the DHCP clients and the clock are simulated. A crash is a copy of the directory of a running node.
// LPMOS_SEED fixes the changes and the damage, but not the keys and IDs in the files.
package damage
