package settings

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
)

// lpmos install --prepare stores its result as a prepared copy, with a name such as debian-13.metal-mirror.3fa9c1d2.
// The name has the source image, the flags and the start of the source's digest, so nothing else needs to be stored.

// parseCopyName returns no flags if the image is not a prepared copy.
func parseCopyName(image string) (source string, flags []string) {
	parts := strings.Split(image, ".")
	if len(parts) < 3 {
		return "", nil
	}
	words, digest := parts[len(parts)-2], parts[len(parts)-1]
	if len(digest) != 8 || strings.Trim(digest, "0123456789abcdef") != "" {
		return "", nil
	}
	for word := range strings.SplitSeq(words, "-") {
		flags = append(flags, "--"+strings.Replace(word, "metal", "for-metal", 1))
	}
	if !slices.Equal(flags, AutomaticFlags(flags)) {
		return "", nil
	}
	return strings.Join(parts[:len(parts)-2], "."), flags
}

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
func CopyFlags(image string) []string {
	_, flags := parseCopyName(image)
	return flags
}

// IsCopyOf reports whether image is a prepared copy of any build of source.
func IsCopyOf(image, source string) bool {
	named, flags := parseCopyName(image)
	return flags != nil && named == shortSource(source)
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
