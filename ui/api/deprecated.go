package api

import (
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

// This file keeps programs compiling that were written for the Go client of 0.1.0 to 0.3.0, when requests and
// responses were declared in this package.

// Deprecated: Use the type of the same name in package types.
type (
	APIToken            = types.APIToken
	APITokenList        = types.APITokenList
	AddressRequest      = types.AddressRequest
	Answer              = types.Answer
	ApprovedInstall     = types.ApprovedInstall
	ApprovedPlan        = types.ApprovedPlan
	Assessment          = types.Assessment
	AuditLine           = types.AuditLine
	AuditList           = types.AuditList
	AuditSummary        = types.AuditSummary
	Authority           = types.Authority
	BMCAccount          = types.BMCAccount
	BMCChange           = types.BMCChange
	BMCConfirmation     = types.BMCConfirmation
	BMCDiscovery        = types.BMCDiscovery
	BMCDiscoveryRequest = types.BMCDiscoveryRequest
	BMCLogin            = types.BMCLogin
	BMCNetwork          = types.BMCNetwork
	BMCNetworkChange    = types.BMCNetworkChange
	BMCNetworkList      = types.BMCNetworkList
	Batch               = types.Batch
	BatchApproval       = types.BatchApproval
	BatchItem           = types.BatchItem
	BatchList           = types.BatchList
	BatchRequest        = types.BatchRequest
	BootPreview         = types.BootPreview
	BootRequest         = types.BootRequest
	CatalogCheck        = types.CatalogCheck
	CatalogEntry        = types.CatalogEntry
	CatalogImage        = types.CatalogImage
	CatalogImport       = types.CatalogImport
	CatalogList         = types.CatalogList
	CatalogOrder        = types.CatalogOrder
	CertificateChange   = types.CertificateChange
	CertificateList     = types.CertificateList
	CertificateSummary  = types.CertificateSummary
	Check               = types.Check
	CheckOrder          = types.CheckOrder
	CheckQuery          = types.CheckQuery
	CheckTable          = types.CheckTable
	Checkup             = types.Checkup
	CheckupCells        = types.CheckupCells
	CheckupLine         = types.CheckupLine
	ClusterView         = types.ClusterView
	ConsoleFrame        = types.ConsoleFrame
	ConsoleRequest      = types.ConsoleRequest
	ConsoleStatus       = types.ConsoleStatus
	Copies              = types.Copies
	CreatedAPIToken     = types.CreatedAPIToken
	Decision            = types.Decision
	DiscoveredBMC       = types.DiscoveredBMC
	DiscoveredHost      = types.DiscoveredHost
	DiskGroup           = types.DiskGroup
	DiskProgress        = types.DiskProgress
	DiskSummary         = types.DiskSummary
	DoctorReport        = types.DoctorReport
	Effect              = types.Effect
	EmptiedDisk         = types.EmptiedDisk
	ErasePolicy         = types.ErasePolicy
	EveryBoot           = types.EveryBoot
	EveryBootRequest    = types.EveryBootRequest
	Expectation         = types.Expectation
	ExpectationList     = types.ExpectationList
	FieldError          = types.FieldError
	FirmwareCA          = types.FirmwareCA
	Frame               = types.Frame
	Handover            = types.Handover
	HardwareAcceptance  = types.HardwareAcceptance
	Health              = types.Health
	HostCell            = types.HostCell
	HostColumn          = types.HostColumn
	HostImport          = types.HostImport
	HostRow             = types.HostRow
	Image               = types.Image
	ImageChoice         = types.ImageChoice
	ImageList           = types.ImageList
	ImageOrder          = types.ImageOrder
	ImageQuestion       = types.ImageQuestion
	ImportProgress      = types.ImportProgress
	InstalledWith       = types.InstalledWith
	Interface           = types.Interface
	Introduction        = types.Introduction
	JoinToken           = types.JoinToken
	KeyView             = types.KeyView
	LastBoot            = types.LastBoot
	LayoutDevice        = types.LayoutDevice
	LayoutDisk          = types.LayoutDisk
	LayoutMount         = types.LayoutMount
	Lease               = types.Lease
	LeaseList           = types.LeaseList
	LinkFor             = types.LinkFor
	LocalAccounts       = types.LocalAccounts
	Login               = types.Login
	LostDisk            = types.LostDisk
	Machine             = types.Machine
	MachineBMC          = types.MachineBMC
	MachineList         = types.MachineList
	MachineRecord       = types.MachineRecord
	MachinesAction      = types.MachinesAction
	Member              = types.Member
	Moment              = types.Moment
	Network             = types.Network
	NewAPIToken         = types.NewAPIToken
	NewBatch            = types.NewBatch
	NewPassword         = types.NewPassword
	NewUser             = types.NewUser
	NextBoot            = types.NextBoot
	Outcome             = types.Outcome
	Outcomes            = types.Outcomes
	Phase               = types.Phase
	PolicyRequest       = types.PolicyRequest
	Power               = types.Power
	PowerDriver         = types.PowerDriver
	PowerRequest        = types.PowerRequest
	Preset              = types.Preset
	PresetList          = types.PresetList
	Preview             = types.Preview
	Problem             = types.Problem
	Profile             = types.Profile
	ProfileList         = types.ProfileList
	ProfileRequest      = types.ProfileRequest
	ProgressItem        = types.ProgressItem
	Region              = types.Region
	RegionList          = types.RegionList
	Renewal             = types.Renewal
	Review              = types.Review
	ReviewRow           = types.ReviewRow
	SSOAnswer           = types.SSOAnswer
	SSOChange           = types.SSOChange
	SSOCheck            = types.SSOCheck
	SSOFinished         = types.SSOFinished
	SSOSettings         = types.SSOSettings
	SSOStart            = types.SSOStart
	SSOStarted          = types.SSOStarted
	SSOStatus           = types.SSOStatus
	Second              = types.Second
	SeenClient          = types.SeenClient
	Selection           = types.Selection
	Session             = types.Session
	SessionList         = types.SessionList
	SetUp               = types.SetUp
	SettingsView        = types.SettingsView
	SharedLayout        = types.SharedLayout
	ShownPower          = types.ShownPower
	Sighting            = types.Sighting
	SignIn              = types.SignIn
	SignInCode          = types.SignInCode
	SiteChange          = types.SiteChange
	SiteDrift           = types.SiteDrift
	SiteNeed            = types.SiteNeed
	SiteReport          = types.SiteReport
	SiteWarning         = types.SiteWarning
	Snapshot            = types.Snapshot
	Stall               = types.Stall
	Start               = types.Start
	Stats               = types.Stats
	StorageAcceptance   = types.StorageAcceptance
	StorageHealth       = types.StorageHealth
	StorageLayout       = types.StorageLayout
	StorageState        = types.StorageState
	Subscribe           = types.Subscribe
	Summary             = types.Summary
	Task                = types.Task
	TaskApproval        = types.TaskApproval
	TaskPage            = types.TaskPage
	TaskRequest         = types.TaskRequest
	TimeSpent           = types.TimeSpent
	Transfers           = types.Transfers
	UsedDisk            = types.UsedDisk
	User                = types.User
	UserAtProvider      = types.UserAtProvider
	UserChange          = types.UserChange
	UserList            = types.UserList
	UserTie             = types.UserTie
	Webhook             = types.Webhook
	WebhookChange       = types.WebhookChange
	WebhookEvents       = types.WebhookEvents
	WebhookList         = types.WebhookList
	WebhookTarget       = types.WebhookTarget
	WebhookTest         = types.WebhookTest
	Who                 = types.Who
	Wire                = types.Wire
)

// Deprecated: Use the type in package types that the alias stands for.
type (
	AddressWish     = types.AddressRequest
	BootWish        = types.BootRequest
	ErasePolicyWish = types.PolicyRequest
	Examination     = types.DoctorReport
	MadeAPIToken    = types.CreatedAPIToken
	OnWire          = types.SeenClient
	OneCode         = types.SignInCode
	ProfileWish     = types.ProfileRequest
	Wish            = types.TaskRequest
	WishApproval    = types.TaskApproval
)

// Deprecated: Use the constant of the same name in package types.
const (
	FrameCluster       = types.FrameCluster
	FrameError         = types.FrameError
	FrameHello         = types.FrameHello
	FrameImport        = types.FrameImport
	FramePong          = types.FramePong
	FrameProgressBatch = types.FrameProgressBatch
	FrameResumed       = types.FrameResumed
	FrameSighting      = types.FrameSighting
	FrameSnapshot      = types.FrameSnapshot
	FrameSnapshotPart  = types.FrameSnapshotPart
	FrameStats         = types.FrameStats
	HealthDegraded     = types.HealthDegraded
	HealthNoLeader     = types.HealthNoLeader
	HealthNoMajority   = types.HealthNoMajority
	HealthOK           = types.HealthOK
	HealthRemoved      = types.HealthRemoved
	MaxConsoleKeys     = types.MaxConsoleKeys
	PhaseDiscovered    = types.PhaseDiscovered
	PhaseErased        = types.PhaseErased
	PhaseErasing       = types.PhaseErasing
	PhaseExpected      = types.PhaseExpected
	PhaseFailed        = types.PhaseFailed
	PhaseInstalled     = types.PhaseInstalled
	PhaseInstalling    = types.PhaseInstalling
	PhaseLost          = types.PhaseLost
	PhaseQueued        = types.PhaseQueued
	PhaseWaiting       = types.PhaseWaiting
	StartByHand        = types.StartByHand
	StartPowerOn       = types.StartPowerOn
	StartRestart       = types.StartRestart
	StorageDegraded    = types.StorageDegraded
	StoragePlanned     = types.StoragePlanned
	StorageRebuilding  = types.StorageRebuilding
	StorageUnreported  = types.StorageUnreported
	StorageWhole       = types.StorageWhole
)

// NewProblem makes the body of an error response.
//
// Deprecated: Use [types.NewProblem].
func NewProblem(status int, detail string) *types.Problem { return types.NewProblem(status, detail) }

// Programs that use the Go client find these field values here, as they did in earlier releases.
const (
	ActionBootEveryTime = shared.ActionBootEveryTime
	ActionBootForCheck  = shared.ActionBootForCheck
	ActionEndEveryBoot  = shared.ActionEndEveryBoot
	BMCIsNew            = shared.BMCIsNew
	BMCIsSet            = shared.BMCIsSet
	BMCLeftOut          = shared.BMCLeftOut
	BMCUnchanged        = shared.BMCUnchanged
	BesideImage         = shared.BesideImage
	ConfirmAlways       = shared.ConfirmAlways
	ConfirmInteractive  = shared.ConfirmInteractive
	ConsoleAgent        = shared.ConsoleAgent
	ConsoleFailed       = shared.ConsoleFailed
	ConsoleLive         = shared.ConsoleLive
	ConsoleSerial       = shared.ConsoleSerial
	ConsoleWaiting      = shared.ConsoleWaiting
	DefaultCheckSeconds = shared.DefaultCheckSeconds
	DiscoveryRead       = shared.DiscoveryRead
	DiscoveryReading    = shared.DiscoveryReading
	DiscoveryScanned    = shared.DiscoveryScanned
	DiscoveryScanning   = shared.DiscoveryScanning
	DiscoveryStored     = shared.DiscoveryStored
	LeaseEnded          = shared.LeaseEnded
	LeaseKept           = shared.LeaseKept
	LeaseLent           = shared.LeaseLent
	LeaseReserved       = shared.LeaseReserved
	LeaseResting        = shared.LeaseResting
	ResultDiffers       = shared.ResultDiffers
	ResultUnexpected    = shared.ResultUnexpected
	SiteAdd             = shared.SiteAdd
	SiteEdit            = shared.SiteEdit
	SiteRemove          = shared.SiteRemove
	TestingAfterNetboot = shared.TestingAfterNetboot
	TestingRunning      = shared.TestingRunning
)
