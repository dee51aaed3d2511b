// Package operators plays random operators against simulated machines. It has no code of its own.
//
// The API, the fleet's rules and the power controller are the real ones, on a simulated clock. Operators
// know only what the API shows them. Two laws are judged from the side of the hardware:
//
//  1. No disk is written and no running machine loses power unless the person who asked was shown just
//     that, and that consent has not ended.
//  2. No machine that LPMOS switched off stays off, unless a person asked for that or the API lists it
//     as needing a person.
//
// LPMOS_SEQUENCES is the number of sequences to play, and LPMOS_SEED the seed of the first.
package operators
