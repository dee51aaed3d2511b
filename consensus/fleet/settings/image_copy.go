package settings

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// lpmos install --prepare stores its result as a prepared copy, with a name such as debian-13.metal-mirror.3fa9c1d2.
// The name has the source image, the flags and the start of the source's digest, so nothing else needs to be stored.
var copyName = regexp.MustCompile(`^(.+)\.((?:-?(?:metal|mirror|data))+)\.([0-9a-f]{8})$`)

// AutomaticFlags returns those flags of lpmos image prepare that install --prepare can apply, in a fixed order.
func AutomaticFlags(flags []string) []string {
	all := []string{"--for-metal", "--mirror", "--data"}
	return slices.DeleteFunc(all, func(flag string) bool { return !slices.Contains(flags, flag) })
}

// CopyName names the copy that these flags make of an image.
func CopyName(source, digest string, flags []string) string {
	words := strings.NewReplacer("--for-", "", "--", "", " ", "-").Replace(strings.Join(AutomaticFlags(flags), " "))
	return fmt.Sprintf("%s.%s.%.8s", shortSource(source), words, digest)
}

// CopyFlags returns the flags that a prepared copy was made with, or nil for any other image.
func CopyFlags(image string) (flags []string) {
	parts := copyName.FindStringSubmatch(image)
	if parts == nil {
		return nil
	}
	for word := range strings.SplitSeq(parts[2], "-") {
		flags = append(flags, "--"+strings.Replace(word, "metal", "for-metal", 1))
	}
	return flags
}

// IsCopyOf reports whether image is a prepared copy of any build of source.
func IsCopyOf(image, source string) bool {
	parts := copyName.FindStringSubmatch(image)
	return parts != nil && parts[1] == shortSource(source)
}

// IsOutdatedCopy reports whether image was prepared from another build of source than the one with this digest.
func IsOutdatedCopy(image, source, digest string) bool {
	return IsCopyOf(image, source) && image != CopyName(source, digest, CopyFlags(image))
}

// shortSource leaves room for the longest suffix in the 64 characters of an image name.
func shortSource(source string) string {
	if len(source) <= 37 {
		return source
	}
	sum := sha256.Sum256([]byte(source))
	return fmt.Sprintf("%s-%x", source[:30], sum[:3])
}
