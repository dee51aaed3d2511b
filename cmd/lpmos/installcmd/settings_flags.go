package installcmd

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lpmos/lpmos/agent/plain/textfile"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
)

const diskRulesHelp = "Without --disk, the OS that LPMOS installed is replaced. Otherwise the smallest disk that fits is used, but a data disk only if it is the only choice. " +
	"--disk accepts a serial number, a WWN, a path such as " +
	"/dev/disk/by-path/…, or a rule that works across machines. A disk must match every term in the rule:\n\n" +
	"  smallest, largest               which disk to use if several match (default: smallest)\n" +
	"  nvme, ssd, hdd, sata, sas, usb  by type; USB disks are used only if requested\n" +
	"  model=TEXT, vendor=TEXT         by full or partial name; * matches any text\n" +
	"  <1TB, >=400GB, 400GB-1TB        by size\n" +
	"  not                             negates the next term (except smallest and largest)\n\n" +
	"The plan shows the selected disk, and the approval covers only that disk. With --mirror, a rule selects two similar " +
	"disks, or you can specify SERIAL,SERIAL. The approval then covers both disks."

// settingsFlags are the install settings that preset, install, reinstall and task create take.
type settingsFlags struct {
	given   fleet.Settings
	others  string
	without []string
	storage storageFlags
	network networkFlags
	files   settingsFiles

	fromFiles *fleet.Settings // read once, because a pipe would be empty when an edit is retried
}

func (s *settingsFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&s.given.Image, "image", "", "`name` of the image to install")
	f.StringVar(&s.given.Profile, "profile", "", "`name` of a boot profile, to run its installer instead")
	f.StringVar(&s.given.Disk, "disk", "", "`rule` that selects the disk to erase, such as 'ssd <1TB'; see lpmos help --all install for the syntax")
	f.StringArrayVar(&s.given.AlsoDisks, "also-disk", nil, "serial number, WWN or path of an additional `disk` for the profile's installer; may be repeated")
	s.storage.add(cmd)
	f.BoolVar(&s.given.KeepRoot, "keep-root-size", false, "do not grow the root partition")
	f.StringVar(&s.others, "erase-others", "", "also erase the machine's other disks with this `method`: quick, clear, purge, or none to disable")
	f.Lookup("erase-others").NoOptDefVal = string(wire.EraseQuick)
	f.StringVar(&s.given.Names, "names", "", "hostname `pattern`, such as 'web-{01..40}', '{switch}-{port}', or '{role}-{rack}' to use labels")
	f.BoolVar(&s.given.FastBoot, "fast-boot", false, "boot the new OS with kexec (skips POST); the review lists machines that do not support this")
	s.files.add(cmd)
	s.network.add(cmd)
	cli.ListFlagsUnder(cmd, cli.SystemFlagsTitle, "image", "profile", "names", "ssh-keys", "user-data", "fast-boot")
	cli.ListFlagsUnder(cmd, cli.DiskFlagsTitle, "disk", "also-disk", "mirror", "data", "old-data", "keep-root-size", "erase-others")
	cli.ListFlagsUnder(cmd, cli.NetworkFlagsTitle, "network-config")
	cli.ListFlagsUnder(cmd, cli.NetworkFlagsTitle, networkFormFlags...)
}

// apply changes the settings whose flags were given.
func (s *settingsFlags) apply(cmd *cobra.Command, to *fleet.Settings) error {
	s.files.keys = slices.DeleteFunc(s.files.keys, func(path string) bool { return path == "" }) // which clears them
	if s.fromFiles == nil {
		var read fleet.Settings
		if err := s.files.read(&read, cmd.ErrOrStderr()); err != nil {
			return err
		}
		s.fromFiles = &read
	}
	read := s.fromFiles
	if err := s.applyImageOrProfile(cmd, to); err != nil {
		return err
	}
	setIfGiven(cmd, "disk", &to.Disk, s.given.Disk)
	setIfGiven(cmd, "keep-root-size", &to.KeepRoot, s.given.KeepRoot)
	if err := s.applyEraseOthers(cmd, to); err != nil {
		return err
	}
	if err := s.storage.apply(cmd, to); err != nil {
		return err
	}
	setIfGiven(cmd, "fast-boot", &to.FastBoot, s.given.FastBoot)
	to.AllowUnencrypted = s.given.AllowUnencrypted
	to.SkipClear = s.given.SkipClear
	setIfGiven(cmd, "names", &to.Names, s.given.Names)
	setIfGiven(cmd, "ssh-keys", &to.SSHKeys, read.SSHKeys)
	setIfGiven(cmd, "user-data", &to.UserData, read.UserData)
	if cmd.Flags().Changed("network-config") {
		to.Network, to.NetworkConfig = nil, read.NetworkConfig
	}
	if !networkFormGiven(cmd) {
		return nil
	}
	if to.NetworkConfig != "" {
		return &cli.Hinted{Err: &cli.UsageError{Err: errors.New("a network configuration file cannot be combined with network flags such as --nic or --vlan")},
			Hint: "use --network-config '' to remove the file from the settings"}
	}
	if to.Network == nil {
		to.Network = &fleet.NetworkForm{}
	}
	return s.network.apply(cmd, to.Network)
}

func (s *settingsFlags) applyEraseOthers(cmd *cobra.Command, to *fleet.Settings) (err error) {
	if !cmd.Flags().Changed("erase-others") {
		return nil
	}
	if s.others != "none" && s.others != "false" {
		to.EraseOthers, err = eraseMethod("erase-others", s.others)
		return err
	}
	to.EraseOthers = ""
	return nil
}

// overrides returns the settings that the flags give. The network flags change base, which may be nil.
func (s *settingsFlags) overrides(cmd *cobra.Command, base *fleet.NetworkForm) (fleet.Settings, error) {
	set := fleet.Settings{Network: base}
	for _, name := range []string{"image", "profile", "also-disk", "disk", "names", "ssh-keys", "user-data", "network-config"} {
		if f := cmd.Flag(name); f.Changed && isEmptyValue(f) {
			return set, errEmptyFlag(name)
		}
	}
	if err := s.storage.refuseClearing(cmd); err != nil {
		return set, err
	}
	err := s.apply(cmd, &set)
	return set, err
}

func isEmptyValue(f *pflag.Flag) bool {
	if list, isList := f.Value.(pflag.SliceValue); isList {
		return strings.Join(list.GetSlice(), "") == ""
	}
	return f.Value.String() == ""
}

func setIfGiven[T any](cmd *cobra.Command, flag string, field *T, value T) {
	if cmd.Flags().Changed(flag) {
		*field = value
	}
}

// settingsFiles are the files that configure a system at its first boot.
type settingsFiles struct {
	network        string
	keys, userData []string
}

func (f *settingsFiles) add(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&f.keys, "ssh-keys", nil, "`file` of authorized SSH public keys, such as ~/.ssh/id_ed25519.pub; may be repeated")
	cmd.Flags().StringArrayVar(&f.userData, "user-data", nil, "`file` of cloud-init user data (may be repeated), an Ignition config or a Talos machine configuration")
	cmd.Flags().StringVar(&f.network, "network-config", "", "network configuration `file`: cloud-init version 1 or 2, or netplan; may use variables such as {{address}} (default: DHCP)")
}

// read loads the files. An empty one gets a hint: it may be intended, or left by a failed export.
func (f settingsFiles) read(to *fleet.Settings, hints io.Writer) error {
	empty := func(path string) { cli.Row(hints, "hint: "+path+" is empty") }
	for _, path := range f.keys {
		text, err := textfile.ReadFile(path)
		if err != nil {
			return fmt.Errorf("cannot read SSH keys: %w", err)
		}
		keys := textfile.Lines(text)
		if len(keys) == 0 {
			empty(path)
		}
		to.SSHKeys = append(to.SSHKeys, keys...)
	}
	var err error
	if strings.Join(f.userData, "") != "" {
		if to.UserData, err = readUserData(f.userData); err != nil {
			return err
		}
		if strings.TrimSpace(to.UserData) == "" {
			empty(f.userData[0])
		}
	}
	if f.network != "" {
		if to.NetworkConfig, err = textfile.ReadFile(f.network); err != nil {
			return fmt.Errorf("cannot read the network configuration: %w", err)
		}
		if strings.TrimSpace(to.NetworkConfig) == "" {
			empty(f.network)
		}
	}
	return nil
}
