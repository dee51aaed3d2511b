package shared

// WhySetAside says why a filter leaves a machine out of forgetting or of a pool, or is empty.
func WhySetAside(protected bool, outOfService string) string {
	switch {
	case protected:
		return "the machine is protected"
	case outOfService != "":
		return "the machine is out of service: " + outOfService
	}
	return ""
}
