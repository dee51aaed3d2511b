package fleet

import (
	"reflect"
	"slices"
)

// commandsOfLevel lists every command under its name in the log, by the level that a node must support to read
// it. An older node would stop at it. Names never change.
var commandsOfLevel = map[int]map[string]Body{
	LevelFirst: {
		"put_node":        PutNode{},
		"put_image":       PutImage{},
		"delete_image":    DeleteImage{},
		"report_machine":  ReportMachine{},
		"leave_agent":     LeaveAgent{},
		"note_displaced":  NoteDisplaced{},
		"serve_boot":      ServeBoot{},
		"create_task":     CreateTask{},
		"decide_task":     DecideTask{},
		"start_install":   StartInstall{},
		"advance":         Advance{},
		"finish_install":  FinishInstall{},
		"report_up":       ReportUp{},
		"cancel_task":     CancelTask{},
		"retry_task":      RetryTask{},
		"delete_task":     DeleteTask{},
		"settle_question": ResolveIDConflict{},
		"delete_machine":  DeleteMachine{},
		"put_cluster":     PutCluster{},
		"raise_epoch":     RaiseEpoch{},
		"create_token":    CreateToken{},
		"redeem_token":    RedeemToken{},
		"seat_node":       SeatNode{},
		"remove_node":     RemoveNode{},
		"note_leader":     NoteLeader{},
		"claim_pool":      ClaimPool{},
		"yield_pool":      YieldPool{},
		"take_pool":       TakePool{},
		"put_policy":      PutPolicy{},
		"protect_machine": ProtectMachine{},
		"lapse_approval":  LapseApproval{},
		"put_grant_key":   PutGrantKey{},
		"release_hold":    ReleaseHold{},
		"assign_address":  AssignAddress{},
		"put_profile":     PutProfile{},
		"delete_profile":  DeleteProfile{},
		"ask_boot":        AskBoot{},
		"cancel_boot":     CancelBoot{},
		"lapse_boot":      LapseBoot{},
		"take_boot":       TakeBoot{},

		"put_user":           PutUser{},
		"change_user":        ChangeUser{},
		"delete_user":        DeleteUser{},
		"create_session":     CreateSession{},
		"touch_session":      TouchSession{},
		"end_session":        EndSession{},
		"create_api_token":   CreateAPIToken{},
		"delete_api_token":   DeleteAPIToken{},
		"create_code":        CreateCode{},
		"redeem_setup":       RedeemSetup{},
		"redeem_login":       RedeemLogin{},
		"note_failed_logins": NoteFailedLogins{},
	},
	LevelRacks: {
		"checkpoint":     Checkpoint{},
		"raise_level":    RaiseLevel{},
		"describe_image": DescribeImage{},

		"put_firmware_key": PutFirmwareKey{},

		"put_machines":    PutMachines{},
		"serve_addresses": ServeAddresses{},
		"note_presence":   NotePresence{},
		"put_preset":      PutPreset{},
		"delete_preset":   DeletePreset{},
		"create_batch":    CreateBatch{},
		"decide_batch":    DecideBatch{},
		"put_webhook":     PutWebhook{},
		"delete_webhook":  DeleteWebhook{},
		"note_delivery":   NoteDelivery{},

		"put_bmc":            PutBMC{},
		"put_bmc_network":    PutBMCNetwork{},
		"delete_bmc_network": DeleteBMCNetwork{},
		"ask_power":          AskPower{},
		"note_power":         NotePower{},
		"open_console":       OpenConsole{},
	},
	LevelConsent: {
		"choose_events": ChooseEvents{},

		"put_reservations": PutReservations{},

		"scan_again": ScanAgain{},

		"set_every_boot": SetEveryBoot{},
		"end_every_boot": EndEveryBoot{},

		"ask_bmc_account":   AskBMCAccount{},
		"note_bmc_account":  NoteBMCAccount{},
		"lapse_bmc_account": LapseBMCAccount{},

		"note_readings":      NoteReadings{},
		"ask_check":          AskCheck{},
		"note_check":         NoteCheck{},
		"put_expectation":    PutExpectation{},
		"delete_expectation": DeleteExpectation{},
		"accept_hardware":    AcceptHardware{},

		"note_storage":   NoteStorage{},
		"accept_storage": AcceptStorage{},

		"note_system_boot": NoteSystemBoot{},
		"note_fast_boot":   NoteFastBoot{},

		"allow_bmc_logins": AllowBMCLogins{},
		"adopt_bmcs":       AdoptBMCs{},
		"move_bmc":         MoveBMC{},

		"put_sso":               PutSSO{},
		"delete_sso":            DeleteSSO{},
		"switch_local_accounts": SwitchLocalAccounts{},
		"sign_in_by_sso":        SignInBySSO{},
		"claim_recheck":         ClaimRecheck{},
		"note_recheck":          NoteRecheck{},
		"tie_user":              TieUser{},
	},
	LevelPlans: {
		"begin_site": BeginSite{},
		"stop_site":  StopSite{},

		"put_machine_pool":    PutMachinePool{},
		"delete_machine_pool": DeleteMachinePool{},
		"approve_pool":        ApprovePool{},
		"allocate":            Allocate{},
		"extend_allocation":   ExtendAllocation{},
		"expire_allocation":   ExpireAllocation{},
		"return_machine":      ReturnMachine{},
		"erase_returned":      EraseReturned{},

		"begin_round": BeginRound{},
		"note_turn":   NoteTurn{},

		"accept_missing_disks": AcceptMissingDisks{},
		"note_lost_cables":     NoteLostCables{},

		"issue_ticket":   IssueTicket{},
		"end_ticket":     EndTicket{},
		"survey_machine": SurveyMachine{},

		"extend_lease": ExtendLease{},
		"end_lease":    EndLease{},
	},
	LevelHosts: {
		"reassign_machine": ReassignMachine{},

		"note_sharing":           NoteSharing{},
		"note_subnets":           NoteSubnets{},
		"record_offline_actions": RecordOfflineActions{},

		"complete_allocation": CompleteAllocation{},

		"set_network": SetNetwork{},
		"leave_pool":  LeavePool{},

		"note_relayed_boot": NoteRelayedBoot{},

		"note_backup": NoteBackup{},
	},
	LevelVerified: {
		"learn_bootloader":   LearnBootloader{},
		"retry_bootloader":   RetryBootloader{},
		"keep_bmc_addresses": KeepBMCAddresses{},
		"note_disk_loop":     NoteDiskLoop{},

		"put_recovery_key":       PutRecoveryKey{},
		"note_recovery_key_read": NoteRecoveryKeyRead{},
	},
	LevelObserved: {
		"report_problem":   ReportProblem{},
		"note_bios_change": NoteBIOSChange{},

		"report_started":   ReportStarted{},
		"accept_user_data": AcceptUserData{},
		"accept_silence":   AcceptSilence{},
		"begin_bmc_setup":  BeginBMCSetup{},
	},
	LevelDefaults: {
		"keep_in_agent": KeepInAgent{},

		"dismiss_power_failure": DismissPowerFailure{},
	},
	LevelHistory: {
		"note_vote":     NoteVote{},
		"request_agent": RequestAgent{},
		"note_raid":     NoteRAID{},

		"approve_raid":   ApproveRAID{},
		"note_bmc_job":   NoteBMCJob{},
		"cancel_bmc_job": CancelBMCJob{},

		"replace_machine": ReplaceMachine{},
	},
	LevelEvidence: {
		"describe_profile": DescribeProfile{},
	},
}

// appliedAtAnyLevel are the commands that releases handed to their rules before the cluster had reached their
// level. Their logs hold the outcome, so this list stays as it is. Every other command is refused until then.
var appliedAtAnyLevel = []string{
	"raise_level", "checkpoint", "describe_image", "put_firmware_key", "delete_webhook", "note_delivery", "delete_bmc_network",
	"note_bmc_account", "lapse_bmc_account", "end_every_boot", "note_system_boot", "note_fast_boot",
	"delete_sso", "switch_local_accounts", "sign_in_by_sso", "claim_recheck", "note_recheck",
}

// commandKind is a row of commandsOfLevel.
type commandKind struct {
	name  string
	level int
}

var bodies, commandKinds = indexCommands()

func indexCommands() (byName map[string]Body, byType map[reflect.Type]commandKind) {
	byName, byType = map[string]Body{}, map[reflect.Type]commandKind{}
	for level, commands := range commandsOfLevel {
		for name, body := range commands {
			byName[name], byType[reflect.TypeOf(body)] = body, commandKind{name, level}
		}
	}
	return byName, byType
}

// commandType returns the name of a body in the log, or "".
func commandType(b Body) string { return commandKinds[reflect.TypeOf(b)].name }

// LevelOf is the level that a node must support to read a command.
func LevelOf(b Body) int {
	level := commandKinds[reflect.TypeOf(b)].level
	if raise, isRaise := b.(RaiseLevel); isRaise {
		return max(raise.Level, level)
	}
	return level
}

// comesTooEarly reports whether the cluster has yet to reach the command's level.
func (s *State) comesTooEarly(b Body) bool {
	return s.level < LevelOf(b) && !slices.Contains(appliedAtAnyLevel, commandType(b))
}
