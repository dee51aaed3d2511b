package api

import "github.com/lpmos/lpmos/ui/api/shared"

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
