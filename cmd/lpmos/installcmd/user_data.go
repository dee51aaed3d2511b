package installcmd

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/lpmos/lpmos/agent/plain/textfile"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/cloudinit"
)

// readUserData combines the files of --user-data. A file that is named twice counts once, or its commands would run twice.
func readUserData(paths []string) (string, error) {
	if slices.Contains(paths, "") {
		return "", &cli.UsageError{Err: errors.New("one --user-data is empty; give each one a file")}
	}
	var files []cloudinit.File
	for _, path := range paths {
		if slices.ContainsFunc(files, func(f cloudinit.File) bool { return isSameFile(f.Name, path) }) {
			continue
		}
		text, err := textfile.ReadPacked(path)
		if err != nil {
			return "", fmt.Errorf("cannot read user data: %w", err)
		}
		files = append(files, cloudinit.File{Name: path, Text: text})
	}
	userData, err := cloudinit.Combine(files)
	if err != nil {
		return "", &cli.UsageError{Err: fmt.Errorf("cannot combine the user data: %w", err)}
	}
	return userData, nil
}

func isSameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}
