package cloudinit

import (
	"encoding/base64"
	"fmt"
	"mime"
	"path"
	"slices"
	"strings"
	"unicode"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/ui/cloudinit/internal/pyyaml"
)

// A change to the bytes that Combine writes makes every machine drift from a preset that combines files.
const (
	// combinedMergeType appends lists and merges mappings. Of two other values, it keeps the first.
	combinedMergeType = "list(append)+dict(no_replace,recurse_list)+str()"
	combinedBoundary  = "lpmos-next-file"
	combinedHeader    = "Content-Type: multipart/mixed; boundary=\"" + combinedBoundary + "\"\nMIME-Version: 1.0\n"
)

// maxCombined is the limit for all user data.
const maxCombined = 64 << 10

// File is one of several sources of user data. Name is a path, or the name of a variable.
type File struct{ Name, Text string }

// Combine makes one MIME message of the files, in which each of them takes effect. A single file is returned unchanged.
// The message is yet to be checked with CheckUserData. Only a *Conflict quotes a file.
func Combine(files []File) (string, error) {
	if len(files) == 1 {
		return files[0].Text, nil
	}
	return combineAll(files)
}

func combineAll(files []File) (string, error) {
	var message strings.Builder
	message.WriteString(combinedHeader)
	for i, f := range files {
		if err := f.checkCombinable(); err != nil {
			return "", err
		}
		message.WriteString("\n--" + combinedBoundary + "\n" + f.mimePart(i+1))
	}
	message.WriteString("\n--" + combinedBoundary + "--\n")
	if message.Len() > maxCombined {
		return "", fmt.Errorf("the files are %d bytes together, which exceeds the limit of %d", message.Len(), maxCombined)
	}
	m := merge(message.String())
	for _, c := range m.configs {
		if line := c.lineOfOwnMerger(); line > 0 {
			return "", fmt.Errorf("%s, line %d: a file with merge_how or merge_type cannot be combined with others; "+
				"remove that key, since lists are appended and mappings are merged anyway", files[c.part.number()-1].Name, line)
		}
	}
	if c := m.conflict; c != nil {
		c.Earlier.File, c.Later.File = files[c.Earlier.part-1].Name, files[c.Later.part-1].Name
		return "", c
	}
	if m.gaveUp || m.compared > mostCompared {
		return "", fmt.Errorf("the files cannot be compared: %w", pyyaml.ErrTooMany)
	}
	return message.String(), nil
}

func (f File) checkCombinable() error {
	switch format := wire.FormatOf(f.Text); format {
	case wire.FormatNone:
		return fmt.Errorf("%s is empty; fill it in, or leave it out", f.Name)
	case wire.FormatIgnition, wire.FormatButane, wire.FormatTalos:
		return fmt.Errorf("%s is %s; Ignition and Talos take only one file, so merge the files yourself", f.Name, format)
	}
	if !slices.Contains([]string{typeConfig, typeTemplate, typeScript}, headerTypes[known(f.Text)]) {
		return fmt.Errorf("%s, line 1: only files that start with #cloud-config, #! or %q can be combined", f.Name, templateHeader)
	}
	return nil
}

// mimePart ends its lines with "\n", like all stored user data. The multipart package would write "\r\n".
func (f File) mimePart(number int) string {
	encoding, body := "7bit", f.Text
	if strings.ContainsFunc(body, needsBase64) || strings.Contains(body, "--"+combinedBoundary) {
		encoding, body = "base64", base64Lines(body)
	}
	disposition := mime.FormatMediaType("attachment", map[string]string{"filename": orderPrefix(number) + partName(f.Name)})
	return fmt.Sprintf("Content-Type: %s\nContent-Disposition: %s\nContent-Transfer-Encoding: %s\nMerge-Type: %s\n\n%s",
		headerTypes[known(f.Text)], disposition, encoding, combinedMergeType, body)
}

// needsBase64 is true for what cloud-init 22.4 garbles, and for control characters, which an editor would change.
func needsBase64(r rune) bool {
	return r > unicode.MaxASCII || (unicode.IsControl(r) && r != '\n' && r != '\t')
}

// orderPrefix starts a part's file name, because cloud-init runs scripts in the order of these names.
func orderPrefix(number int) string { return fmt.Sprintf("%03d-", number) }

// partName leaves out the directory, so that the message does not depend on where a command ran.
func partName(name string) string {
	base := path.Base(strings.ReplaceAll(name, `\`, "/"))
	return fmt.Sprintf("%.60s", strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return '_'
		}
		return r
	}, base))
}

func base64Lines(text string) string {
	const bytesPerLine = 57
	var lines strings.Builder
	for line := range slices.Chunk([]byte(text), bytesPerLine) {
		lines.WriteString(base64.StdEncoding.EncodeToString(line) + "\n")
	}
	return lines.String()
}
