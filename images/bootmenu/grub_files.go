package bootmenu

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// splitDevice takes "(hd0,gpt2)/boot" apart. The device may be missing.
func splitDevice(name string) (device, path string) {
	device, path, found := strings.Cut(name, ")")
	if !found || !strings.HasPrefix(device, "(") {
		return "", name
	}
	return device[1:], path
}

// withoutScheme makes "hd0,2" of "hd0,gpt2", which says the same.
var withoutScheme = strings.NewReplacer(",gpt", ",", ",msdos", ",")

// volume returns nil for a device that the image does not have. The image's disk counts as the first.
func (g *grub) volume(device string) *Volume {
	for _, v := range g.img.Volumes {
		if device == v.Device || device == withoutScheme.Replace(v.Device) {
			return v
		}
	}
	return nil
}

// fileWork is what it counts to look for a file.
const fileWork = 1024

// file finds what a name stands for. That need not exist.
func (r *run) file(name string) (File, error) {
	file, err := r.resolve(name)
	if file.Files == nil {
		return file, err
	}
	if r.files[file.Files] == nil {
		r.files[file.Files] = remember(file.Files)
	}
	file.Files = r.files[file.Files]
	return file, nil
}

func (r *run) resolve(name string) (File, error) {
	if err := r.spend(fileWork + len(name) + stepWork*(len(r.img.Volumes)+len(r.mounts))); err != nil {
		return File{}, err
	}
	device, path := splitDevice(name)
	device = cmp.Or(device, r.vars["root"])
	v := r.volume(device)
	switch {
	case v == nil:
		return File{}, fmt.Errorf("the GRUB menu reads from %.40q, which is not part of the image", device)
	case v.Unread:
		return File{}, fmt.Errorf("the GRUB menu reads from %s, which LPMOS cannot read", device)
	case path != "" && path[0] != '/':
		return File{Volume: v, Path: path}, nil // GRUB finds nothing by such a name
	}
	for _, m := range r.mounts {
		if m.volume == v && strings.HasPrefix(path+"/", m.at+"/") {
			return File{v, v.Files, "/" + m.subvolume + path[len(m.at):]}, nil
		}
	}
	if v.Subvolume == nil {
		return File{v, v.Files, path}, nil
	}
	// These variables are SUSE's.
	if r.vars["btrfs_subvol"]+r.vars["btrfs_subvolid"] != "" {
		return File{}, errors.New("the GRUB menu selects a btrfs snapshot")
	}
	if strings.IndexAny(r.vars["btrfs_relative_path"], "y1") == 0 {
		return File{v, v.Subvolume, path}, nil
	}
	return File{v, v.Files, path}, nil
}

// subvolumeMount is what SUSE's btrfs-mount-subvol makes.
type subvolumeMount struct {
	volume        *Volume
	at, subvolume string
}

func (r *run) mountSubvolume(args []string) error {
	if len(args) != 3 {
		return errors.New("the GRUB menu uses an unsupported form of the btrfs-mount-subvol command")
	}
	v := r.volume(strings.Trim(args[0], "()"))
	r.status = statusOf(v != nil && v.Subvolume != nil)
	if r.status == success {
		r.mounts = append(r.mounts, subvolumeMount{v, strings.TrimRight(args[1], "/"), strings.Trim(args[2], "/")})
	}
	return nil
}

// blockList is a name for sectors, by which SUSE keeps variables outside of btrfs.
var blockList = lazyregexp.New(`^(\d{1,9})\+([1-8])$`)

// read returns the text of a file. If there is none, the command has failed and the script goes on.
func (r *run) read(name string) (text string, err error) {
	file, err := r.file(name)
	if err != nil {
		return "", err
	}
	sectors := blockList.FindStringSubmatch(file.Path)
	if sectors != nil {
		first, _ := strconv.ParseInt(sectors[1], 10, 64) // the pattern lets only numbers through
		b := make([]byte, 512*int(sectors[2][0]-'0'))
		if _, err := file.Volume.Bytes.ReadAt(b, 512*first); err != nil {
			return "", fmt.Errorf("cannot read %s: %w", name, err)
		}
		return string(b), r.spend(len(b))
	}
	text, err = r.textOf(file)
	if errors.Is(err, fs.ErrNotExist) {
		r.status = failure
		return "", nil
	}
	return text, err
}

func (g *grub) textOf(file File) (string, error) {
	text, err := file.text()
	return text, cmp.Or(g.spend(len(text)), err)
}

func (r *run) loadEnv(args []string) error {
	const maxNames = 16
	name := r.vars["prefix"] + "/grubenv"
	var only []string
	for i := 0; i < len(args); i++ {
		switch arg := args[i]; {
		case (arg == "-f" || arg == "--file") && i+1 < len(args):
			i++
			name = args[i]
		case strings.HasPrefix(arg, "--file="):
			name = arg[len("--file="):]
		case arg == "-s" || arg == "--skip-sig":
		case strings.HasPrefix(arg, "-") || len(only) == maxNames:
			return errors.New("the GRUB menu uses an unsupported form of the load_env command")
		default:
			only = append(only, arg)
		}
	}
	text, err := r.read(name)
	if err != nil {
		return err
	}
	text, isBlock := strings.CutPrefix(text, "# GRUB Environment Block\n")
	r.status = statusOf(isBlock)
	if !isBlock {
		return nil
	}
	for line := range strings.Lines(text) {
		line, whole := strings.CutSuffix(line, "\n")
		name, value, found := strings.Cut(line, "=")
		switch {
		case strings.HasPrefix(line, "#") || !whole:
		case !found || strings.Contains(line, `\`):
			return errors.New("cannot parse a line in grubenv")
		case len(only) == 0 || slices.Contains(only, name):
			r.vars[name] = value
		}
	}
	return nil
}

var errSearch = errors.New("the GRUB menu uses an unsupported form of the search command")

// search sets a variable to the volume that has a file, a label or a UUID.
func (r *run) search(command string, args []string) error {
	const maxArgs = 64
	if len(args) > maxArgs {
		return errSearch
	}
	by, variable := strings.TrimPrefix(command, "search."), ""
	var plain []string
	for i := 0; i < len(args); i++ {
		option, value, hasValue := strings.Cut(args[i], "=")
		switch {
		case command != "search" || !strings.HasPrefix(option, "-"):
			plain = append(plain, args[i])
		case option == "-f" || option == "--file":
			by = "file"
		case option == "-l" || option == "--label":
			by = "fs_label"
		case option == "-u" || option == "--fs-uuid":
			by = "fs_uuid"
		case option == "-s" || option == "--set":
			variable = cmp.Or(value, "root")
			// It takes the next argument if that is no option, and leaves something to search for.
			if !hasValue && i+1 < len(args) && !strings.HasPrefix(args[i+1], "-") && (len(plain) > 0 || hasPlain(args[i+2:])) {
				i++
				variable = args[i]
			}
		case strings.HasPrefix(option, "--hint") && !hasValue:
			i++
		case strings.HasPrefix(option, "--hint"), option == "-n", option == "--no-floppy", option == "--root-dev-only", option == "--efidisk-only":
		default:
			return fmt.Errorf("the GRUB menu uses the unsupported search option %.32q", option)
		}
	}
	if by == "search" || len(plain) == 0 {
		return errSearch
	}
	if command != "search" && len(plain) > 1 {
		variable = plain[1]
	}
	found, err := r.volumeWith(by, plain[0])
	r.status = statusOf(found != nil)
	if found != nil && variable != "" {
		r.vars[variable] = found.Device
	}
	return err
}

func hasPlain(args []string) bool {
	return slices.ContainsFunc(args, func(arg string) bool { return !strings.HasPrefix(arg, "-") })
}

func (r *run) volumeWith(by, key string) (found *Volume, err error) {
	unread := false
	for _, v := range r.img.Volumes {
		unread = unread || v.Unread
		has := key != "" && ((by == "fs_uuid" && strings.EqualFold(v.UUID, key)) || (by == "fs_label" && v.Label == key))
		if by == "file" && !v.Unread {
			has, err = r.testFile("-f", "("+v.Device+")"+key)
		}
		switch {
		case err != nil:
			return nil, err
		case has && found != nil:
			return nil, fmt.Errorf("the GRUB menu searches for %.40q, which matches two volumes", key)
		case has:
			found = v
		}
	}
	if found == nil && unread {
		return nil, fmt.Errorf("the GRUB menu searches for %.40q, which is not on any readable volume", key)
	}
	return found, r.spend(stepWork * len(r.img.Volumes))
}
