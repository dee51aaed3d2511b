// Package operators tests random sequences of operator actions against simulated machines. It contains only tests.
//
// The CLI, the API, the fleet's rules and the power controller are real, and run on a simulated clock. Operators know
// only what they are shown. The tests check these invariants against the simulated hardware:
//
//  1. No disk is written and no running machine loses power unless the requesting user was shown exactly
//     that, and the approval is still valid. A machine that is out of service boots only at a user's request.
//  2. No machine that LPMOS powered off stays off, unless a user requested that or the API lists it
//     as needing attention.
//  3. A reinstall writes only disks that hold the machine's old system, are blank, were named, or belong to
//     no kept set and are asked for by --erase-others.
//  4. A certificate that is handed out without a warning is true of the disks now, as far as any agent
//     has seen them.
//  5. No machine of a pool has two holders, and nobody but its holder uses it.
//  6. No holder gets a disk with an earlier holder's data, or with what a rescue system has written.
//  7. A confirmation is refused if the machine has been allocated since the prompt.
//  8. A certificate names a disk that went missing with data, and nobody gets that machine until an admin
//     has accepted the loss.
//  9. No person and no disk gets a holder's user data after the allocation.
//  10. A held machine is erased only at a time that was confirmed since the last restore, and a plain extend
//     never makes that earlier.
//  11. A rollout shuts a machine down only with an approval for the current image, and then installs that.
//  12. A rollout shuts no machine down while --at-a-time of the selected machines do not serve, whatever LPMOS has
//     seen of them. That includes a second rollout of the same machines.
//  13. A rollout that makes no progress shows a stop with a true reason, and its commands finish the rollout.
//  14. A boot ISO admits one agent, on its own machine, until it expires or is replaced, the machine is
//     allocated, or a backup is restored. A BMC's ISO survives a change of leader, and is ejected in the end.
//  15. No machine gets an address while another's long lease on it lasts.
//  16. No view shows a task as over while it can still erase a disk, unless it warns of that.
//  17. As the one exception to 1 and 3, a reviewed disk is written whatever it holds if every approver chose
//     --any-contents, but never over an install that a restore has lost. Kept sets stay.
//     No review calls a disk blank that no agent has seen since the install.
//  18. Within a minute, views show the address at which an installed machine answers. They never move to an
//     address that it has not answered at, or away from one that it still answers at. They drop one that another
//     machine has taken.
//  19. A machine shows the host keys and the result that its OS has reported. It has not come up while its user data
//     runs, and failed user data needs attention.
//  20. For 12, a member is down until its user data has succeeded, unless an option or a user overrides that.
//  21. No silence. A server that stops serving is listed, and the webhook is told, within the documented time.
//  22. No false all-clear. Nothing is reported as cleared while its fault lasts, unless a person has dealt with it.
//  23. No false alarm. Routine work that LPMOS can observe sends no failure.
//  24. --follow never takes an installed server, even one that is in the agent, nor an adopted or pool machine. It
//     takes each machine once, and keeps to its number and its time.
//     It keeps no such machine from booting its disk, and no machine at all once its requests have lapsed.
//  25. --follow writes to no machine that has data on any disk, unless a person has reviewed it and typed its name.
//  26. Every action that a machine, task or batch offers is accepted at that moment, given valid input.
//  27. Whatever waits for a person is listed as needing attention.
//  28. No RAID volume changes outside an approval, unless another admin queued the change and a user requested the boot.
//     An approval is sent once. LPMOS deletes no job of somebody else.
//  29. No machine is pruned, replaced or forgotten while LPMOS carries out its BMC job.
//  30. A bad drive or controller that LPMOS has read needs attention until it is repaired or accepted. So does a failed
//     BMC job, until it is dismissed or the change is repeated.
//  31. A stopped rollout shuts no further running server down. The rollout that is advised after a cancellation covers
//     the servers that got the failing user data, and counts those that are still booting toward its limit.
//
// A sequence of operators has a rush, in which people get in each other's way, and a routine, in which they
// finish one job after the other while disks and records change in between. The other kinds of sequence are
// about holders who share a pool, rollouts, boot media, leases, changing addresses, faults, and --follow.
//
// A mixed sequence is a rush with the moves of all features, in which the real Redfish driver talks to simulated BMCs.
// Only these check invariants 26 to 31. A new move goes into mix.themes, with a milestone in playMixes and its route in
// routesWithMoves. A new offered action needs a trial in laws_offers_test.go.
//
// LPMOS_SEQUENCES is the number of sequences to play, and LPMOS_SEED the seed of the first.
package operators
