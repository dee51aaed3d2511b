// Package operators plays random operators against simulated machines. It has no code of its own.
//
// The command line, the API, the fleet's rules and the power controller are the real ones, on a simulated
// clock. Operators know only what they are shown. Six laws are judged from the side of the hardware:
//
//  1. No disk is written and no running machine loses power unless the person who asked was shown just
//     that, and that consent has not ended. A machine that is out of service starts only if a person asks.
//  2. No machine that LPMOS switched off stays off, unless a person asked for that or the API lists it
//     as needing a person.
//  3. A reinstall writes only disks that hold the machine's old system, are blank, were named, or belong to
//     no kept set and are asked for by --erase-others.
//  4. A certificate that is handed out without a warning is true of the disks now, as far as any agent
//     has seen them.
//  5. No machine of a pool has two holders, and nobody but its holder uses it.
//  6. No holder gets a disk with an earlier holder's data.
//
// A sequence has a rush, in which people get in each other's way, and a routine, in which they finish one
// job after the other while disks and records change in between. In other sequences, holders share a pool.
//
// LPMOS_SEQUENCES is the number of sequences to play, and LPMOS_SEED the seed of the first.
package operators
