package fleet

import "fmt"

// The rules that still write sentences use this file. New code uses record (audit.go).

// note appends an audit record that has a sentence in place of a kind.
func (s *State) note(c Command, r AuditRecord) {
	r.By = c.by(r.By)
	s.appendRecord(c, r)
}

// noteTask adds an audit record about a task.
func (s *State) noteTask(c Command, t *Task, by, did string) {
	name := t.TargetMAC
	m := s.machines[t.MachineID]
	if m != nil {
		name = m.Name
	}
	r := AuditRecord{By: by, Machine: t.MachineID, Task: t.ID, What: s.say("%[3]s (machine %[1]s, task %[2]s)", name, t.ID, did)}
	r.Result, r.Batch = string(t.Status), t.BatchID
	if m != nil {
		r.Serial = m.IDs.Serial
	}
	if t.Plan != nil {
		r.Disks, r.PlanHash, r.Image = []string{t.Plan.Erase.String()}, t.PlanHash, t.Plan.Image.Digest
	}
	s.note(c, r)
}

// noteMachine records what a person did to a machine.
func (s *State) noteMachine(c Command, m *Machine, did string) {
	s.note(c, AuditRecord{Machine: m.ID, Serial: m.IDs.Serial, What: s.say("%[2]s%[3]s (machine %[1]s)", m.Name, who(c.Actor), did)})
}

// say formats text for the audit in the wording of the cluster's level.
func (s *State) say(format string, args ...any) string {
	for _, w := range rewordedSinceLevel0 {
		if s.level < LevelRacks && w.now == format {
			return fmt.Sprintf(w.before, args...)
		}
	}
	return fmt.Sprintf(format, args...)
}

var rewordedSinceLevel0 = []struct{ now, before string }{
	{"the machine's hardware has changed", "the machine's hardware is not what it was"},
	{"the contents of disk %s have changed", "what lies on disk %s has changed"},
	{"image %s has been replaced", "image %s has other bytes"},
	{"the first-boot settings or the layout have changed", "what the installed system is told has changed"},
	{"1 failed sign-in for %s, from %s", "sign-ins refused for %s: 1, the last from %s"},
	{"%[2]d failed sign-ins for %[1]s, the last from %[3]s", "sign-ins refused for %s: %d, the last from %s"},
	{"unknown users", "names that nobody has"},
	{"%[3]s (machine %[1]s, task %[2]s)", "machine %s, task %s: %s"},
	{"%[2]s%[3]s (machine %[1]s)", "machine %s: %s%s"},
	{"%[2]s (machine %[1]s)", "machine %s: %s"},
	{"node %s took over %d of the %d blocks of %s, which node %s no longer uses", "node %s took %d of the %d blocks of %s, which node %s does not lend any more"},
	{" confirmed that the conflicting report came from this machine", " said that the machine that raised the question is this one"},
	{" said that the conflicting report came from another machine", " said that the machine that raised the question is another"},
	{"erasing disk %s (%s) and installing %s", "erase disk %s (%s) and write %s"},
	{"%s approved %s", "%s approved to %s"},
	{"; a second person has to approve it too", "; a second person has to approve it, too"},
	{"the agent was cleared to start %s, as approved by %s", "the agent was allowed to %s, as approved by %s"},
	{"the boot into profile %s was cancelled because the cluster started a new epoch", "the cluster began a new epoch, so it does not boot into profile %s"},
	{"%s started epoch %d (%s); approvals cancelled: %d", "%s began epoch %d (%s); approvals that are void by it: %d"},
	{"%s created join token %s, valid until %s", "%s made join token %s, good until %s"},
	{" made node %s a voter", " gave node %s a vote"},
	{" made node %s a standby", " took the vote of node %s"},
	{"node %s became leader in term %d", "node %s leads since term %d"},
	{"node %s joined", "node %s came to the cluster"},
	{"%s added image %s", "%s put image %s in place"},
	{"the cluster moved to level %d, which all of its nodes support", "the cluster went to level %d, which all of its nodes know"},
	{"%s assigned machine %s the address %s on card %s", "%s gave machine %s the address %s on card %s"},
	{"%s removed the address assigned to machine %s", "%s took back the address that machine %s was given"},
	{"a second agent reported as this machine: either two machines share its ids, or one is impersonating it", "a second agent reported as this machine: either there are two with its ids, or somebody pretends to be it"},
	{"; the approval of task %s is suspended until someone reviews it", "; the approval of task %s is held until a person looks again"},
	{"%s created profile %s, which %s", "%s made profile %s, which %s"},
	{"erases a disk", "erases"},
	{"%s requested a one-time boot into profile %s%s", "%s asked to boot it into profile %s once%s"},
	{" and approved erasing disk %s; a second person has to approve it too", ", and approved to erase disk %s; a second person has to approve it, too"},
	{" and approved erasing disk %s (%s)", ", and approved to erase disk %s (%s)"},
	{"%[2]s abandoned the install by profile %[3]s (machine %[1]s)", "machine %s: %s gave up what profile %s had begun"},
	{"%s cancelled the one-time boot into %s", "%s took back that it boots into profile %s"},
	{"the machine did not netboot within %s, so the boot into profile %s expired", "it did not netboot within %s, so it does not boot into profile %s"},
	{"the boot into profile %s, which may erase a disk, was cancelled: %s", "it does not boot into profile %s, which may erase: %s"},
	{"booting into profile %s, as requested by %s", "it was told to boot into profile %s, as asked by %s"},
	{"the agent reported the hardware again, as %s requested", "its agent has looked at it anew, as %s asked"},
	{"the boot into profile %s was cancelled because the approved plan no longer applies", "it does not boot into profile %s, for it is not what was approved"},
	{"the system started by profile %[2]s reported as %[3]s%[4]s (machine %[1]s)", "machine %s: what profile %s started reported as %s%s"},
	{"task %s replaced the one-time boot into profile %s", "it has task %s, so it does not boot into profile %s"},
	{"the disk already holds the finished install", "its disk holds the finished install already"},
	{"the approval was cancelled because the machine has changed", "the approval is void, the machine has changed"},
	{"nothing will be written until someone reviews the task: %s", "nothing is written until a person looks again: %s"},
	{"an id conflict was resolved", "a person has said which of two machines it is"},
	{"%s created user %s with role %s", "%s made user %s, %s"},
	{"changed the role of user %s to %s", "made user %s %s"},
	{"%s %s; sessions ended: %d", "%s %s; sessions ended by it: %d"},
	{"%s created API token %s (%q) with role %s, valid until %s", "%s made API token %s (%q), %s, good until %s"},
	{"%s created %s, valid until %s", "%s made %s, good until %s"},
	{"%s became the first admin with setup code %s", "%s is the first user, admin, by setup code %s"},
	{"%s signed in with a login link created by %s", "%s signed in with a login link that %s made"},
	{"the approval by %s expired unused", "the approval by %s ended without an install"},
	{"the task needs review: %s", "a person has to look at it again: %s"},
	{" unprotected machine ", " took the protection off machine "},
	{"%s protected the machine, which cancelled its boot into profile %s", "%s protected the machine, so it does not boot into profile %s"},
	{"the approval was cancelled because %s protected the machine", "the approval is void, %s protected the machine"},
	{"%s retried the task", "%s had the task tried again"},
}
