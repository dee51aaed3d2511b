package wire

// An OS with cloud-init reports its first boot in two steps. Both are forms with the fields of cloud-init's
// phone_home, such as hostname and pub_key_ed25519.
//
// The early report goes to the phone-home URL with StartedSuffix, and says that the user data is running. It is
// repeated if the user data reboots, and may be lost.
//
// The final report goes to the phone-home URL itself. Its host keys are the current ones, because user data can
// replace them. Without ResultField, it only says that the OS has booted.
const (
	StartedSuffix = "/started"
	ResultField   = "result"
	// FailedField is repeated for each cloud-init module that failed, and is absent if no module is to blame. A name
	// consists of A-Z, a-z, 0-9, "_", "." and "-".
	FailedField = "failed"

	MaxFailedModules   = 16
	MaxModuleNameBytes = 64
)

// The values of ResultField.
const (
	ResultOK       = "ok"
	ResultWarnings = "warnings" // cloud-init logged recoverable errors
	ResultFailed   = "failed"
)
