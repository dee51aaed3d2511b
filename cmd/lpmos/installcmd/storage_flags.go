package installcmd

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// storageFlags are the mirror and the data disks on the command line.
type storageFlags struct {
	mirror  bool
	data    []string
	oldData string
}

const dataWords = "disks=RULE, count=N, raid=0|1|5|6|10, fs=ext4|xfs, and either mount=PATH or volume=PATH,size=SIZE for each LVM volume"

func (s *storageFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.BoolVar(&s.mirror, "mirror", false, "mirror the OS across two bootable disks (RAID 1); select them with --disk, as a rule or SERIAL,SERIAL")
	f.StringArrayVar(&s.data, "data", nil, "a `set` of data disks, such as 'raid=1 mount=/srv' or 'disks=hdd,>4TB mount=/data/{n}'; may be repeated.\n"+
		"Without disks= or count=, all remaining disks are used. LVM example: 'raid=10 volume=/var/lib/docker,size=200GB volume=/srv'.\n"+
		"Options: "+dataWords)
	f.StringVar(&s.oldData, "old-data", "", "`keep or erase` data disks from a previous install (default: keep)")
}

// apply changes the settings whose flags were given.
func (s *storageFlags) apply(cmd *cobra.Command, to *fleet.Settings) error {
	data, err := parseEach("data", s.data, parseData)
	if err != nil {
		return err
	}
	old := fleet.OldData(s.oldData)
	if old != "" && old != fleet.KeepData && old != fleet.EraseData {
		return &cli.UsageError{Err: fmt.Errorf("--old-data must be keep or erase, not %.40q", old)}
	}
	setIfGiven(cmd, "mirror", &to.Mirror, s.mirror)
	setIfGiven(cmd, "data", &to.Data, data)
	setIfGiven(cmd, "old-data", &to.OldData, old)
	return nil
}

// refuseClearing is for settings that are laid over others. The node reads an empty one as "use the
// preset's", and would erase the disks that were to be spared.
func (s *storageFlags) refuseClearing(cmd *cobra.Command) error {
	hasData := slices.ContainsFunc(s.data, func(text string) bool { return strings.TrimSpace(text) != "" })
	switch {
	case cmd.Flags().Changed("data") && !hasData:
		return errEmptyFlag("data")
	case cmd.Flags().Changed("old-data") && s.oldData == "":
		return &cli.UsageError{Err: errors.New("--old-data must be keep or erase")}
	}
	return nil
}

// dataWord matches up to the next space that is not between quotation marks.
var dataWord = regexp.MustCompile(`(?:[^\s"]|"(?:[^"\\]|\\.)*")+`)

// parseData reads a set of data disks, as api.DataText writes it. The node checks that it makes sense.
func parseData(text string) (d fleet.DataDisks, err error) {
	if strings.Contains(dataWord.ReplaceAllString(text, ""), `"`) {
		return d, errors.New("missing closing quote")
	}
	seen := map[string]bool{}
	for _, word := range dataWord.FindAllString(text, -1) {
		key, value, err := cutDataWord(word)
		if err != nil {
			return d, err
		}
		if seen[key] && key != "volume" {
			return d, fmt.Errorf("%s is specified twice; use a separate --data for each set of disks", key)
		}
		seen[key] = true
		if err := setDataWord(&d, key, value); err != nil {
			return d, err
		}
	}
	switch {
	case seen["mount"] && seen["volume"]:
		return d, errors.New("mount= cannot be combined with volume=; for multiple mount points, use 'volume=/var/lib/docker,size=200GB volume=/srv'")
	case !seen["mount"] && !seen["volume"]:
		return d, errors.New("a mount point is required, as in 'raid=1 mount=/srv'")
	}
	return d, nil
}

// cutDataWord takes KEY=VALUE apart. The key may be singular or plural, or as in JSON.
func cutDataWord(word string) (key, value string, err error) {
	key, value, _ = strings.Cut(word, "=")
	switch key {
	case "disks", "count", "raid", "fs", "mount", "volume":
	case "disk":
		key = "disks"
	case "filesystem":
		key = "fs"
	case "volumes":
		key = "volume"
	case "size":
		return "", "", errors.New("size applies only to a volume, as in volume=/srv,size=200GB; to select disks by size, use disks=4TB or 'disks=>4TB'")
	default:
		return "", "", fmt.Errorf("unknown data disk option %.40q; valid options: %s. Separate the terms of a disk rule with commas, as in 'disks=hdd,>4TB raid=1 mount=/srv'", key, dataWords)
	}
	// A rule's own quotation marks, as in disks=model="PM 983", stay.
	unquoted, err := strconv.Unquote(value)
	if err == nil && strings.HasPrefix(value, `"`) {
		value = unquoted
	}
	if value == "" {
		return "", "", fmt.Errorf("%s requires a value: %[1]s=VALUE", key)
	}
	return key, value, nil
}

// runOnWord finds a word that follows a comma in place of a space.
var runOnWord = regexp.MustCompile(`,(disks?|count|raid|fs|mount|volume)=`)

func setDataWord(d *fleet.DataDisks, key, value string) (err error) {
	if key != "volume" && runOnWord.MatchString(value) {
		return errors.New("separate options with spaces, as in 'raid=1 mount=/srv'")
	}
	switch key {
	case "disks":
		d.Disks = value
	case "mount":
		d.Mount = value
	case "fs":
		d.Filesystem, err = parseFilesystem(value)
	case "raid":
		d.RAID = wire.RAIDLevel("raid" + strings.TrimPrefix(value, "raid"))
		if !slices.Contains([]wire.RAIDLevel{wire.RAID0, wire.RAID1, wire.RAID5, wire.RAID6, wire.RAID10}, d.RAID) {
			return fmt.Errorf("raid must be 0, 1, 5, 6 or 10, not %.40q; omit it to use the disks without RAID", value)
		}
	case "count":
		d.Count, err = strconv.Atoi(value)
		if err != nil || d.Count < 1 {
			return fmt.Errorf("count must be a number of disks, as in count=2, not %.40q", value)
		}
	case "volume":
		var volume fleet.DataVolume
		volume, err = parseVolume(value)
		d.Volumes = append(d.Volumes, volume)
	}
	return err
}

func parseFilesystem(text string) (string, error) {
	if text != "ext4" && text != "xfs" {
		return "", fmt.Errorf("fs must be ext4 or xfs, not %.40q", text)
	}
	return text, nil
}

// parseVolume reads PATH,size=SIZE,fs=FS.
func parseVolume(text string) (v fleet.DataVolume, err error) {
	errForm := errors.New("invalid volume: use the form volume=/srv, optionally followed by ,size=200GB or ,size=30% or ,fs=xfs")
	parts := strings.Split(text, ",")
	v.Mount = parts[0]
	if !strings.HasPrefix(v.Mount, "/") || strings.ContainsAny(v.Mount, ":=") {
		return v, errForm
	}
	for _, part := range parts[1:] {
		key, value, _ := strings.Cut(part, "=")
		switch {
		case key == "size" && value != "" && v.Size == "":
			v.Size = value
		case key == "fs" && v.Filesystem == "":
			v.Filesystem, err = parseFilesystem(value)
		default:
			err = errForm
		}
		if err != nil {
			return v, err
		}
	}
	return v, nil
}
