package fleet

import "fmt"

// What holds secrets prints without them, by whatever verb: a task's user-data
// and the token of its system are nobody's business but the machine's, and a log
// is read by many. JSON, which is how they are kept, still has them.

// String names the task.
func (t Task) String() string {
	return fmt.Sprintf("task %s (%s, generation %d)", t.ID, t.Status, t.Generation)
}

// String says what is wished, and of the user-data only how much there is.
func (sp Spec) String() string {
	return fmt.Sprintf("%s for %q with %d bytes of user-data", sp.ImageName(), sp.NetworkConfig.Hostname, len(sp.UserData))
}

// String names the task that is to be.
func (c CreateTask) String() string {
	return fmt.Sprintf("create task %s for %s: %s", c.ID, c.TargetMAC, c.Spec)
}

// String names the task.
func (c RetryTask) String() string { return "retry task " + c.TaskID }

// String says who came up.
func (c ReportUp) String() string { return fmt.Sprintf("%q at %s came up", c.Hostname, c.IP) }

// String names the task that is over.
func (p pastTask) String() string { return "past task " + p.ID }

// String names the profile.
func (p Profile) String() string { return fmt.Sprintf("profile %s (%s)", p.Name, short(p.Digest)) }

// String says how much there is of it.
func (a AnswerFile) String() string { return fmt.Sprintf("%s of %d bytes", a.Name, len(a.Text)) }

// String names the profile that is to be.
func (c PutProfile) String() string { return "put " + c.Profile.String() }

// String says which machine is to boot what.
func (c AskBoot) String() string {
	return fmt.Sprintf("ask boot %s of machine %s into profile %s", c.ID, c.MachineID, c.Profile)
}

// String names what is to be booted.
func (n NextBoot) String() string {
	return fmt.Sprintf("next boot %s into profile %s", n.ID, n.Profile)
}

// String names what was booted.
func (b ProfileBoot) String() string { return fmt.Sprintf("boot %s into profile %s", b.ID, b.Profile) }

// String says who is meant.
func (v Values) String() string { return fmt.Sprintf("values for %s at %s", v.MAC, v.Addr) }

// The verb %#v prints the same.

func (t Task) GoString() string        { return t.String() }
func (sp Spec) GoString() string       { return sp.String() }
func (c CreateTask) GoString() string  { return c.String() }
func (c RetryTask) GoString() string   { return c.String() }
func (c ReportUp) GoString() string    { return c.String() }
func (p pastTask) GoString() string    { return p.String() }
func (p Profile) GoString() string     { return p.String() }
func (a AnswerFile) GoString() string  { return a.String() }
func (c PutProfile) GoString() string  { return c.String() }
func (c AskBoot) GoString() string     { return c.String() }
func (n NextBoot) GoString() string    { return n.String() }
func (b ProfileBoot) GoString() string { return b.String() }
func (v Values) GoString() string      { return v.String() }
