package fleet

import "strings"

// displayPhrases pairs phrases that released rules store with their display text. The stored phrases are permanent,
// because nodes of two versions must reach the same state. The display text may change at any time.
var displayPhrases = strings.NewReplacer(
	// ID conflicts
	"reported with a MAC of this machine, whose", "reported a MAC address of this machine, whose",
	"reported with other MACs (", "reported different MAC addresses (",
	"reported as this machine", "identified itself as this machine",
	"that was started with MAC", "that booted with MAC",
	"the agent of this machine reported again without MAC", "this machine's agent no longer reports MAC",
	"reported with cards of both this machine and", "reported NICs that belong to both this machine and",
	"reported with the serial declared for this one", "reported the serial number declared for this machine",
	"reported with a MAC declared for this one", "reported a MAC address declared for this machine",
	"reported with this machine's", "reported this machine's",
	", but with other cards (", ", but different NICs (",
	"Were its board and cards replaced", "Were the motherboard and NICs replaced",
	"Were its cards replaced", "Were the NICs replaced",
	"Was its board replaced", "Was the motherboard replaced",
	"Was a card changed", "Was a NIC replaced",

	// Holds and plans
	holdReason, holdText,
	"the approval in advance was cancelled", "the advance approval was cancelled",

	// Power problems
	"the machine started its installed system instead", "the machine booted its installed OS instead",
	"Enable network boot for its card and put it first in the boot order, then restart the machine.",
	"Enable PXE on the boot NIC and put it first in the boot order, then reboot the machine.",
	"before it could be carried out", "before it could run",
	"Power the machine on, off or cycle it, if that is still wanted.", "Repeat the power action if you still need it.",
	"it was left running, because its BMC", "the machine was left running because its BMC",
	"If that is this machine, ask for the restart again.", "If this is the correct BMC, request the reboot again.",
	"its BMC was changed while it was being restarted, so it may be off",
	"the BMC settings changed during a reboot, so the machine may be powered off",
	"it is off, and may have been shut down after the backup that the cluster was restored from",
	"the machine is powered off and may have been shut down after the restored backup was taken",
	"it was shut down for a restart, and is not started again because",
	"the machine was shut down for a reboot, but was not powered on again because",
	"it was being restarted when the backup was made, and may be off",
	"the machine was rebooting when the backup was taken and may be powered off",
	"restart it and the erase goes on", "reboot it to resume the erase",
	"power it off or cycle it again, if that is still wanted", "repeat the power action if you still need it",
	"was protected after that was asked for", "was protected after the request",
	"can power it off or cycle it", "can power it off or power cycle it",
	NetbootBegun, "network boot started",
	"the restart was called off", "the reboot was cancelled",
	"something else has been done with the machine", "another operation was started on the machine",
	"the machine is off or restarting", "the machine is off or rebooting",
	"the system has been heard", "the OS responded",
	"the machine may be alive", "the machine may still be running",
	"the network boot is no longer wanted", "the network boot is no longer needed",
	"starting it again, since it was shut down for a restart", "powering the machine back on to finish the reboot",
	"checking its power", "checking the power state",
	"cutting the power", "forcing power off",
)

// DisplayText returns the text that users see for a stored ID conflict, hold, review reason or power problem.
// Rules must not store or compare the result.
func DisplayText(stored string) string {
	if stored == "" {
		return ""
	}
	return displayPhrases.Replace(stored)
}
