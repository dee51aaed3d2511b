package userssh

import "strings"

// optionsWithValue are the letters of the ssh options that take a value.
const optionsWithValue = "BDEFIJLOPQRSWbceilmopw"

// keyFiles returns the files that -i and -o IdentityFile name. As in ssh, options may also follow the destination,
// but not the start of the remote command.
func keyFiles(args []string) (files []string) {
	hasDestination := false
	for i := 0; i < len(args) && args[i] != "--"; i++ {
		letters, isOption := strings.CutPrefix(args[i], "-")
		if !isOption {
			if hasDestination {
				break
			}
			hasDestination = true
			continue
		}
		at := strings.IndexAny(letters, optionsWithValue)
		if at < 0 {
			continue
		}
		value := letters[at+1:]
		if value == "" && i+1 < len(args) {
			i++
			value = args[i]
		}
		switch letters[at] {
		case 'i':
			files = append(files, value)
		case 'o':
			end := strings.IndexAny(value, "= \t")
			if end > 0 && strings.EqualFold(value[:end], "IdentityFile") {
				files = append(files, strings.Trim(value[end:], "= \t\""))
			}
		}
	}
	return files
}
