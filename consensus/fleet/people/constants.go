package people

import "time"

// These values are part of the log's meaning: to change one, add a level.

// Users and credentials. A state that could grow without limit could stop every node.
const (
	maxUsers        = 1000
	MaxSessions     = 1000
	MaxUserSessions = 100
	SessionIdle     = 30 * time.Minute
	SessionLife     = 12 * time.Hour
	touchPause      = time.Minute // between recorded uses of a session
	failuresPause   = time.Minute // between audit records of failed sign-ins with one name
	MaxAPITokens    = 1000
	maxTokenLife    = 366 * 24 * time.Hour
	MaxCodes        = 100
	maxCodeLife     = 24 * time.Hour
)

// The identity provider.
const (
	maxSSOText      = 512 // bytes of an issuer, client, claim, group or subject
	maxSSOGroups    = 100
	maxSSOCA        = 64 << 10
	maxSealedToken  = 32 << 10
	minAccessLife   = time.Minute
	rechecksPerLife = 12
	MaxRecheckPause = 5 * time.Minute
	keptAttempts    = 16
	// The unused codes of all its users, and of one.
	maxProviderCodes     = MaxCodes / 2
	MaxProviderCodesEach = 5
	// RecheckClaim is how long one node has the use of a refresh token.
	RecheckClaim = time.Minute
)
