package prepare

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet/settings"
	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/images/examine"
)

// Split is a directory that gets its own partition.
type Split struct {
	Path    string
	Bytes   int64    // of the partition; 0 only for /var, which then gets a size that fits
	Options []string // for fstab

	Text string // as it was given
}

const (
	maxSplits     = 16
	minSplitBytes = 32e6
)

// mountOptions work on both ext4 and xfs. An unknown option would stop every machine in emergency mode.
var mountOptions = []string{"nodev", "nosuid", "noexec", "noatime", "nodiratime", "relatime", "strictatime",
	"lazytime", "discard", "usrquota", "grpquota", "rw", "defaults"}

// ParseSplits reads values of the form PATH=SIZE,OPTION,...
func ParseSplits(values []string) ([]Split, error) {
	if len(values) > maxSplits {
		return nil, fmt.Errorf("%d partitions exceed the limit of %d", len(values), maxSplits)
	}
	var all []Split
	for _, value := range values {
		s, err := parseSplit(value)
		if err != nil {
			return nil, fmt.Errorf("%.80q: %w", value, err)
		}
		if slices.ContainsFunc(all, func(other Split) bool { return other.Path == s.Path }) {
			return nil, fmt.Errorf("%s is specified twice", s.Path)
		}
		all = append(all, s)
	}
	return all, nil
}

func parseSplit(value string) (Split, error) {
	fields := strings.Split(value, ",")
	dir, sizeText, hasSize := strings.Cut(fields[0], "=")
	s := Split{Path: path.Clean(dir), Options: fields[1:], Text: value}
	if slices.Contains(strings.Split(dir, "/"), "..") {
		return s, errors.New(`the path must not contain ".."`)
	}
	err := examine.CheckMountPoint(s.Path)
	if err != nil {
		return s, err
	}
	if examine.Within(s.Path, "/tmp") {
		return s, errors.New("use a tmpfs for /tmp: add it to /etc/fstab in a --run script")
	}
	if hasSize || s.Path != "/var" {
		n, ok := settings.ParseSize(strings.ToLower(sizeText))
		if !ok {
			return s, errors.New("specify a path, a size and optional mount options, such as /var/log=8GB,nodev,nosuid")
		}
		if n < minSplitBytes || n > images.DefaultMaxBytes {
			return s, fmt.Errorf("the size must be between %s and %s", size(minSplitBytes), size(images.DefaultMaxBytes))
		}
		s.Bytes = int64(n)
	}
	for _, option := range s.Options {
		if !slices.Contains(mountOptions, option) {
			return s, fmt.Errorf("unknown mount option %.40q; use %s", option, strings.Join(mountOptions, ", "))
		}
	}
	for _, scripts := range []string{"/var/lib/cloud/instances", "/var/lib/dpkg/info"} {
		if slices.Contains(s.Options, "noexec") && examine.Within(scripts, s.Path) {
			return s, fmt.Errorf("noexec would break the OS, which runs scripts from %s", scripts)
		}
	}
	return s, nil
}

// splits returns Splits with the one that Var stands for. /var comes last.
func (o Options) splits() []Split {
	isVar := func(s Split) bool { return s.Path == "/var" }
	others := slices.DeleteFunc(slices.Clone(o.Splits), isVar)
	at := slices.IndexFunc(o.Splits, isVar)
	switch {
	case at >= 0:
		return append(others, o.Splits[at])
	case o.Var:
		return append(others, Split{Path: "/var"})
	}
	return others
}
