package images

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// MaxSums is the largest checksum list that is read, in bytes.
const MaxSums = 4 << 20

// Sums is a checksum list as publishers put it beside their files: which file, as it
// was published, has which SHA-256 or SHA-512.
type Sums []Sum

// Sum is the digest of one file, in lower case hex: 64 digits are a SHA-256, 128 a
// SHA-512. The name is empty where the list does not say it.
type Sum struct{ Name, Digest string }

var (
	// gnuLine is what sha256sum writes (GNU coreutils, "cksum output modes"): the
	// digest, a space, a space or a star, the name. A list of one file may have no name.
	gnuLine = lazyregexp.New(`^([0-9A-Fa-f]{64}|[0-9A-Fa-f]{128})(?:[ \t]+\*?(.+))?$`)
	// bsdLine is what the BSDs' programs, sha256sum --tag and openssl dgst write.
	bsdLine = lazyregexp.New(`^([A-Za-z0-9/-]+) ?\((.+)\) ?= ?([0-9A-Fa-f]+)$`)
	// heading begins the part of a list for one algorithm (Flatcar's and Gentoo's).
	heading = lazyregexp.New(`^# ([A-Z0-9]+) HASH$`)
)

// digits is the digest length of each supported algorithm. Length is not enough to tell: BLAKE2b
// matches SHA-512.
var digits = map[string]int{"SHA256": 64, "SHA2-256": 64, "SHA512": 128, "SHA2-512": 128}

// ParseSums reads a checksum list. Other lines are skipped: sizes, comments, other algorithms, and
// the armour of a signature, which is not checked.
func ParseSums(list []byte) Sums {
	var all Sums
	other := false // below the heading of an algorithm that is not read
	for line := range bytes.Lines(bytes.TrimPrefix(list, []byte("\ufeff"))) {
		text := strings.TrimSpace(string(line))
		if text == "-----BEGIN PGP SIGNATURE-----" {
			break
		}
		text = strings.TrimPrefix(text, "- ") // RFC 9580 §7.2
		if of := heading.FindStringSubmatch(text); of != nil {
			other = digits[of[1]] == 0
		}
		if other {
			continue
		}
		if of := gnuLine.FindStringSubmatch(text); of != nil {
			all = append(all, Sum{strings.TrimPrefix(of[2], "./"), strings.ToLower(of[1])})
		} else if of := bsdLine.FindStringSubmatch(text); of != nil && digits[strings.ToUpper(of[1])] == len(of[3]) {
			all = append(all, Sum{strings.TrimPrefix(of[2], "./"), strings.ToLower(of[3])})
		}
	}
	return all
}

// Find returns the digest of a file, the longest if there are several kinds. Where the
// file is called "latest" and the list has dated names alone, the newest of those counts;
// and a list of one file is meant for it, whatever name it has there. A wrong guess does
// no harm: no other bytes have that digest.
func (s Sums) Find(file string) (digest string, err error) {
	if len(s) == 0 {
		return "", errors.New("no SHA-256 or SHA-512 checksums found")
	}
	fit := s.called(func(name string) bool { return name == file })
	if len(fit) == 0 {
		fit = s.called(func(name string) bool { return path.Base(name) == file })
	}
	if len(fit) == 0 {
		fit = s.newest(file)
	}
	if len(fit) == 0 {
		if fit = s.called(func(name string) bool { return name == s[0].Name }); len(fit) < len(s) {
			return "", fmt.Errorf("no checksum found for %.100s; the list contains %s", file, s.some())
		}
	}
	for _, sum := range fit {
		switch {
		case len(sum.Digest) > len(digest):
			digest = sum.Digest
		case len(sum.Digest) == len(digest) && sum.Digest != digest:
			return "", fmt.Errorf("conflicting checksums for %.100s", file)
		}
	}
	return digest, nil
}

func (s Sums) called(so func(name string) bool) Sums {
	return slices.DeleteFunc(slices.Clone(s), func(sum Sum) bool { return !so(sum.Name) })
}

var date = lazyregexp.New(`^[-._][0-9][0-9._-]*$`)

// newest are the lines of the newest file that a name with "latest" in it can stand for.
func (s Sums) newest(file string) Sums {
	before, after, ok := strings.Cut(file, "latest")
	before = strings.TrimRight(before, "-._")
	if !ok || before == "" {
		return nil
	}
	age := func(name string) []int {
		middle, isDated := strings.CutPrefix(name, before)
		middle, ends := strings.CutSuffix(middle, after)
		if !isDated || !ends || !date.MatchString(middle) {
			return nil
		}
		var numbers []int
		for _, n := range strings.FieldsFunc(middle, func(r rune) bool { return r < '0' || r > '9' }) {
			v, err := strconv.Atoi(n)
			if err != nil {
				return nil // too many digits for a date
			}
			numbers = append(numbers, v)
		}
		return numbers
	}
	last := slices.MaxFunc(s, func(a, b Sum) int { return slices.Compare(age(a.Name), age(b.Name)) })
	if age(last.Name) == nil {
		return nil
	}
	return s.called(func(name string) bool { return name == last.Name })
}

// some lists the first few names, to help the user see that it is the wrong list.
func (s Sums) some() string {
	var names []string
	for _, sum := range s {
		if len(names) == 3 {
			return strings.Join(names, ", ") + " and others"
		}
		if name := fmt.Sprintf("%.100s", cmp.Or(sum.Name, "an unnamed file")); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return strings.Join(names, ", ")
}

// fedoraCloud finds release and compose in the two ways that Fedora has named its files.
var fedoraCloud = lazyregexp.New(`^Fedora-([A-Za-z]+)-.*?[-.](?:(x86_64|aarch64|ppc64le|s390x)-)?(\d+)-([\d.]+\d)(?:\.(x86_64|aarch64|ppc64le|s390x))?\.`)

// ListsBeside are the names under which publishers put the checksums of a file beside it.
func ListsBeside(file string) []string {
	lists := []string{
		"SHA512SUMS", "SHA256SUMS", // Debian, Ubuntu
		file + ".CHECKSUM", "CHECKSUM", // Rocky, AlmaLinux
		file + ".sha512", file + ".sha256", file + ".SHA256", file + ".SHA256SUM", // Alpine, openSUSE, Arch, CentOS
		file + ".DIGESTS",                    // Flatcar
		"CHECKSUM.SHA512", "CHECKSUM.SHA256", // FreeBSD
		"sha512sum.txt", "sha256sum.txt", "sha256sums", // Talos, OpenWrt
	}
	if of := fedoraCloud.FindStringSubmatch(file); of != nil {
		lists = slices.Insert(lists, 0, fmt.Sprintf("Fedora-%s-%s-%s-%s-CHECKSUM", of[1], of[3], of[4], of[2]+of[5]))
	}
	return lists
}
