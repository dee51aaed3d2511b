package inspect

import "fmt"

// RefusedError says why a file was not accepted as a disk image.
type RefusedError struct {
	Reason string // a sentence for the person who sent the file
}

func (e *RefusedError) Error() string { return "image refused: " + e.Reason }

// refuse makes a RefusedError.
func refuse(format string, args ...any) error {
	return &RefusedError{Reason: fmt.Sprintf(format, args...)}
}
