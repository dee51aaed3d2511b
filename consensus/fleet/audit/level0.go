package audit

import "maps"

// Level0Wording has the sentences that are written at LevelFirst, where they differ from those of
// Level3Wording. Nothing here may ever change either.
var Level0Wording = Wording{
	aboutTask:    "machine {machine}, task {task}: {what}",
	aboutMachine: "machine {machine}: {what}",

	Kinds: overlaid(Level3Wording.Kinds, map[string]string{
		"cluster.level_raised":  "the cluster went to level {level}, which all of its nodes know",
		"cluster.epoch_started": "{by} began epoch {epoch} ({reason}); approvals that are void by it: {cancelled}",
		"cluster.voter_made":    "{by} gave node {node} a vote",
		"cluster.standby_made":  "{by} took the vote of node {node}",
		"node.joined":           "node {node} came to the cluster",
		"node.became_leader":    "node {node} leads since term {term}",
		"pool.taken_over":       "node {node} took {blocks} of the {total} blocks of {network}, which node {from} does not lend any more",

		"user.created":             "{by} made user {user}, {role}",
		"user.first_admin":         "{user} is the first user, admin, by setup code {code}",
		"user.changed":             "{by} {changes:and}; sessions ended by it: {sessions}",
		"session.link_used":        "{user} signed in with a login link that {creator:who} made",
		"sign_in.failed":           "sign-ins refused for [user|user {user}][!user|names that nobody has]: {count}, the last from {from:quoted or none}",
		"token.created":            "{by} made API token {id} ({name:quoted}), {role}, good until {expires}",
		"token.setup_code_created": "{by} made a setup code, good until {expires}",
		"token.login_link_created": "{by} made a login link for {user}, good until {expires}",
		"token.join_created":       "{by} made join token {id}, good until {expires}",

		"policy.changed":     "{by} changed the policy: {cap} approvals in {window} before a second person is asked, which is done: {second_approver}",
		"protection.removed": "{by} took the protection off machine {machine}",
		"image.added":        "{by} put image {image} in place",
		"profile.created":    "{by} made profile {profile}, which erases[!erases| nothing]",

		"machine.address_assigned": "{by} gave machine {machine} the address {address} on card {mac}",
		"machine.address_removed":  "{by} took back the address that machine {machine} was given",
		"machine.ids_accepted":     "{by} said that the machine that raised the question is this one",
		"machine.ids_rejected":     "{by} said that the machine that raised the question is another",
		"machine.alarm":            "ALARM: machine {machine}: {reason}[suspended|; the approval of task {task} is held until a person looks again]",

		"task.approved":         "{approvers:people} approved to erase disk {disks} ({size:bytes}) and write {image}[needs_second|; a second person has to approve it, too]",
		"task.approval_expired": "the approval by {approvers:and} ended without an install",
		"task.approval_voided":  "nothing is written until a person looks again: {reason}",
		"task.needs_review":     "a person has to look at it again: {reason}",
		"task.started":          "the agent was allowed to erase disk {disks} ({size:bytes}) and write {image}, as approved by {approvers:last}",
		"task.found_installed":  "its disk holds the finished install already",
		"task.retried":          "{by} had the task tried again",

		"boot.requested":            "{by} asked to boot it into profile {profile} once[!disks|, which erases nothing][disks|, and approved to erase disk {disks}[needs_second|; a second person has to approve it, too][!needs_second| ({approvers:and})]]",
		"boot.started":              "it was told to boot into profile {profile}, as asked by {requester:who}[disks|, which may erase disk {disks} now]",
		"boot.came_up":              "what profile {profile} started reported as {hostname:quoted or none}[name_of|, which is machine {name_of}'s name, so it keeps its own]",
		"boot.rescanned":            "its agent has looked at it anew, as {requester:who} asked",
		"boot.cancelled":            "{by} took back that it boots into profile {profile}",
		"boot.abandoned":            "{by} gave up what profile {profile} had begun",
		"boot.expired":              "it did not netboot within {life:minutes}, so it does not boot into profile {profile}",
		"boot.replaced":             "it has task {new_task}, so it does not boot into profile {profile}",
		"boot.voided_by_doubt":      "it does not boot into profile {profile}, which may erase: {reason}",
		"boot.voided_by_change":     "it does not boot into profile {profile}, for it is not what was approved: {changes:;}",
		"boot.voided_by_epoch":      "the cluster began a new epoch, so it does not boot into profile {profile}",
		"boot.voided_by_protection": "{by} protected the machine, so it does not boot into profile {profile}",
	}),

	Phrases: overlaid(Level3Wording.Phrases, map[string]string{
		"role_changed": "made user {user} {role}",

		"second_agent":      "a second agent reported as this machine: either there are two with its ids, or somebody pretends to be it",
		"conflict_resolved": "a person has said which of two machines it is",

		"protected":        "the approval is void, {by} protected the machine",
		"machine_changed":  "the approval is void, the machine has changed[changes|; {changes:;}]",
		"hardware_changed": "the machine's hardware is not what it was",
		"contents_changed": "what lies on disk {disk} has changed",
		"image_replaced":   "image {image} has other bytes",
		"settings_changed": "what the installed system is told has changed",
	}),
}

func overlaid(base, over map[string]string) map[string]string {
	all := maps.Clone(base)
	maps.Copy(all, over)
	return all
}
