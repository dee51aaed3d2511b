package installer

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
)

// These find the numbers of a release in an ISO's .disk/info, .treeinfo or volume label.
var (
	ubuntuRelease  = regexp.MustCompile(` (\d+)\.(\d+)(?:\.(\d+))?`)
	redHatRelease  = regexp.MustCompile(`(?m)(?:^\[(?:general|release)\][^[]*^version *= *|^[A-Za-z][A-Za-z-]*-)(\d+)\b`)
	proxmoxRelease = regexp.MustCompile(`(?m)^RELEASE=['"]?(\d+)\.(\d+)`)
	// Proxmox's other products have the same installer and other numbers.
	proxmoxVE = regexp.MustCompile(`(?m)^PRODUCT=['"]?pve\b`)
)

// needsNewCrypt matches the hashes that came after libxcrypt 4.1, which RHEL 8 has.
var needsNewCrypt = regexp.MustCompile(`^\$(g?y|7)\$`)

// isBefore reports whether the text names a release, and that release is older than the given one.
func isBefore(pattern *regexp.Regexp, text string, release ...int) bool {
	match := pattern.FindStringSubmatch(text)
	if match == nil {
		return false
	}
	var numbers []int
	for _, digits := range match[1:] {
		number, _ := strconv.Atoi(digits) // a missing part is 0
		numbers = append(numbers, number)
	}
	return slices.Compare(numbers, release) < 0
}

func tooOld(title, oldest string) error {
	return fmt.Errorf("%s is too old for the built-in answers; use %s or later, or specify --answer", title, oldest)
}
