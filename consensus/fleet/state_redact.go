package fleet

import (
	"fmt"

	"github.com/lpmos/lpmos/agent/plain"
)

// Types that hold secrets, such as user-data and tokens, print without them under every verb,
// because many people read logs. Their JSON, which is how they are stored, keeps them.

// String names the task.
func (t Task) String() string {
	return fmt.Sprintf("task %s (%s, generation %d)", t.ID, t.Status, t.Generation)
}

// String summarises the spec, with only the size of the user-data.
func (sp Spec) String() string {
	return fmt.Sprintf("%s for %q with %d bytes of user-data", sp.ImageName(), sp.Hostname, len(sp.UserData))
}

// String names the new task.
func (c CreateTask) String() string {
	return fmt.Sprintf("create task %s for %s: %s", c.ID, c.TargetMAC, c.Spec)
}

// String names the task.
func (c RetryTask) String() string { return "retry task " + c.TaskID }

// String says who came up.
func (c ReportUp) String() string { return fmt.Sprintf("%q at %s came up", c.Hostname, c.IP) }

// String leaves out the token.
func (c ReportStarted) String() string   { return "the OS at " + c.IP + " started" }
func (c ReportStarted) GoString() string { return c.String() }

// String names the task.
func (p pastTask) String() string { return "past task " + p.ID }

// String names the profile.
func (p Profile) String() string {
	return fmt.Sprintf("profile %s (%s)", p.Name, plain.ShortHash(p.Digest))
}

// String returns the file's name and size.
func (a AnswerFile) String() string { return fmt.Sprintf("%s of %d bytes", a.Name, len(a.Text)) }

// String names the new profile.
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

// String names what is booted.
func (e EveryBoot) String() string { return "every boot into profile " + e.Profile }

// String says which machine is to boot what.
func (c SetEveryBoot) String() string {
	return fmt.Sprintf("boot machine %s into profile %s every time", c.MachineID, c.Profile)
}

// String names the machine.
func (v Values) String() string { return fmt.Sprintf("values for %s at %s", v.MAC, v.Addr) }

// The verb %#v prints the same.

func (t Task) GoString() string         { return t.String() }
func (sp Spec) GoString() string        { return sp.String() }
func (c CreateTask) GoString() string   { return c.String() }
func (c RetryTask) GoString() string    { return c.String() }
func (c ReportUp) GoString() string     { return c.String() }
func (p pastTask) GoString() string     { return p.String() }
func (p Profile) GoString() string      { return p.String() }
func (a AnswerFile) GoString() string   { return a.String() }
func (c PutProfile) GoString() string   { return c.String() }
func (c AskBoot) GoString() string      { return c.String() }
func (n NextBoot) GoString() string     { return n.String() }
func (b ProfileBoot) GoString() string  { return b.String() }
func (v Values) GoString() string       { return v.String() }
func (e EveryBoot) GoString() string    { return e.String() }
func (c SetEveryBoot) GoString() string { return c.String() }
