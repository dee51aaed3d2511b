package fleet

// ParseSize reads a size in lower case, such as "16gb" or "20gib", as the rules for disks do.
func ParseSize(s string) (uint64, bool) { return parseSize(s) }
