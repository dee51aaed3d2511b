package recording

// Anonymous returns the file.
func (r *Recording) Anonymous(Private) ([]byte, error) { return r.encode() }
