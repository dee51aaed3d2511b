package imagecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain/textfile"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/images/debian"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

func ProfileCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "profile", Short: "Manage boot profiles, such as network installers and rescue tools",
		Long: "A boot profile is a program that a machine boots from the network instead of its local disk, such as\n" +
			"a distribution's installer or a memory test. To run an installer, use lpmos install --profile. To boot\n" +
			"a tool, use lpmos machine boot."}
	list := cli.ListCommand(node, "List boot profiles", (*client.Client).Profiles, func(w io.Writer, all []types.Profile) {
		cli.Header(w, "NAME", "KIND", "ERASES", "CREATED BY", "DESCRIPTION")
		for _, p := range all {
			by := p.By
			if p.BuiltIn {
				by = "built in"
			}
			cli.Row(w, p.Name, p.Kind, cli.YesOrNo(p.Erases), by, p.Text)
		}
	})
	show := &cobra.Command{Use: "show PROFILE", Short: "Show a boot profile and its templates", Args: cli.Exactly(1, "a boot profile name"),
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			p, err := c.Profile(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), p, func(w io.Writer) { showProfile(w, p) })
		})}
	remove := &cobra.Command{Use: "remove PROFILE", Short: "Remove a boot profile, unless a machine is waiting to boot it", Args: cli.Exactly(1, "a boot profile name"),
		Example: "  lpmos profile remove ubuntu",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			p, err := c.Profile(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			if err := c.DeleteProfile(cmd.Context(), p.Name); err != nil {
				return err
			}
			for _, preset := range p.Presets {
				cli.Row(cmd.ErrOrStderr(), "WARNING: preset "+preset+" uses this profile; to choose another, run lpmos preset set "+preset+" --profile NAME")
			}
			return node.Done(cmd.OutOrStdout(), "removed", p.Name)
		})}
	cmd.AddCommand(list, show, profileAdd(node), remove)
	return cmd
}

func showProfile(w io.Writer, p types.Profile) {
	cli.Row(w, "profile", p.Name)
	cli.Row(w, "kind", p.Kind)
	cli.Row(w, "description", p.Text)
	cli.Row(w, "erases", cli.YesOrNo(p.Erases))
	cli.OptionalRows(w, "architecture", p.Arch)
	cli.OptionalRows(w, "presets", strings.Join(p.Presets, ", "))
	cli.Row(w, "digest", p.Digest)
	file := func(what string, f *fleet.ProfileFile) {
		if f != nil {
			cli.Row(w, what, fmt.Sprintf("%s, %s, %s", f.Name, cli.Size(f.SizeBytes), f.Digest))
			if len(f.SignedBy) > 0 {
				cli.Row(w, "", "signed by "+strings.Join(f.SignedBy, ", "))
			}
		}
	}
	file("kernel", p.Kernel)
	for i := range p.Initrds {
		file("initrd", &p.Initrds[i])
	}
	if p.Args != "" {
		cli.VerbatimRows(w, "args", p.Args)
	}
	file("bios", p.BIOS)
	file("uefi", p.UEFI)
	for i := range p.Files {
		file("file", &p.Files[i])
	}
	if p.By != "" {
		cli.Row(w, "created", fmt.Sprintf("by %s at %s", p.By, cli.When(p.CreatedAt)))
	}
	if p.Script != "" {
		_, _ = fmt.Fprintf(w, "\n%s", p.Script)
	}
	for _, a := range p.Answers {
		_, _ = fmt.Fprintf(w, "\nanswer file %s:\n%s", a.Name, a.Text)
	}
}

// profileFiles are the flags of profile add that name files.
type profileFiles struct {
	kernel, script, bios, uefi string
	initrds, files, answers    []string
	erases                     string
	sources                    map[string]string // the real files behind paths that only give them a name

	fromDebian   bool
	fromISO      string
	mirror       string
	rootPassword string
	keyFiles     []string
	builtIn      builtInInstaller
	allowLockout bool
}

func profileAdd(node *cli.Node) *cobra.Command {
	var f profileFiles
	w := types.ProfileRequest{}
	vars := fleet.TemplateVariables()
	var known strings.Builder
	for _, name := range slices.Sorted(maps.Keys(vars)) {
		fmt.Fprintf(&known, "  %-19s %s\n", "{{"+name+"}}", vars[name])
	}
	cmd := &cobra.Command{Use: "add NAME", Short: "Create a boot profile from an installer ISO, a kernel, an iPXE script or a program",
		Long: "Creates a boot profile from one of these sources:\n\n" +
			"  --from-iso      an installer ISO for Ubuntu Server, Debian, Fedora and the Red Hat family, Proxmox VE or openSUSE\n" +
			"  --from-debian   Debian's installer packages\n" +
			"  --kernel        a kernel, with --initrd and --args\n" +
			"  --script        an iPXE script\n" +
			"  --bios, --uefi  a bootable BIOS or UEFI program\n\n" +
			"Unless you specify --erases no, the profile is assumed to erase a disk, and booting it requires an\n" +
			"approval.\n\n" +
			"To run an installer, use lpmos install MACHINE --profile NAME. The built-in answer files take the\n" +
			"hostname, SSH keys and network settings from that install, so --ssh-keys is optional.\n\n" +
			"In --args, --script and --answer files, these variables are filled in for each machine:\n\n" + known.String() +
			"  {{file:NAME}}       the URL of one of the profile's files\n" +
			"  {{tree:NAME}}       the base URL of the files inside one of its ISO images\n\n" +
			"The formats, and where they go:\n\n" +
			"  keys:kickstart          on its own line in a kickstart, outside of sections\n" +
			"  network:kickstart       the same; it also sets the hostname\n" +
			"  keys:cloud-init         on its own line in Ubuntu's user-data section\n" +
			"  network:netplan         after network: in Ubuntu's autoinstall section\n" +
			"  keys:printf             in the single quotes of a printf command\n" +
			"  network:debian-args     in --args for Debian's installer\n" +
			"  network:debian-script   as a command in preseed/late_command\n" +
			"  keys:toml               in the brackets of Proxmox VE's root-ssh-keys\n" +
			"  network:proxmox         under [network] in answer.toml\n" +
			"  network:proxmox-fqdn    in the quotes of fqdn in answer.toml\n" +
			"  network:proxmox-script  on its own line in the first-boot script\n\n" +
			"Expressions that are not variable names, such as {{.Names}} or {{ x | y }}, are left unchanged. For a literal {{word}}, use {{\"{{\"}}word}}.",
		Example: "  # An installer that runs unattended\n" +
			"  lpmos profile add ubuntu --from-iso ubuntu-24.04.1-live-server-amd64.iso\n" +
			"  lpmos install web-1 --profile ubuntu --ssh-keys team.pub\n" +
			"  # A tool that does not write to any disk\n" +
			"  lpmos profile add tool --bios tool.lkrn --uefi tool.efi --erases no",
		Args: cli.Exactly(1, "a name for the profile"),
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			w.Name = args[0]
			p, err := f.make(cmd, c, w)
			if err != nil {
				return err
			}
			warnOfDisklessMachines(cmd, c, p.Name)
			return node.Print(cmd.OutOrStdout(), p, func(out io.Writer) {
				cli.Row(out, "created", p.Name, "erases: "+cli.YesOrNo(p.Erases), p.Digest)
				if p.Erases {
					cli.Row(out, "next step: lpmos install MACHINE --profile "+p.Name)
				}
			})
		})}
	flags := cmd.Flags()
	flags.StringVar(&w.Text, "text", "", "one-sentence description")
	flags.StringVar(&f.kernel, "kernel", "", "kernel `file`")
	flags.StringArrayVar(&f.initrds, "initrd", nil, "initramfs `file`; may be repeated")
	flags.StringVar(&w.Args, "args", "", "command line template for the kernel or program")
	flags.StringVar(&f.script, "script", "", "`file` with an iPXE script template")
	flags.StringArrayVar(&f.files, "file", nil, "`file` that templates refer to as {{file:NAME}}; may be repeated")
	flags.StringVar(&f.bios, "bios", "", "boot program `file` for BIOS machines")
	flags.StringVar(&f.uefi, "uefi", "", "boot program `file` for UEFI machines")
	flags.StringArrayVar(&f.answers, "answer", nil, "answer `file` template (preseed, kickstart, user-data), served as {{answers}}NAME; may be repeated")
	flags.StringVar(&f.erases, "erases", "yes", "whether the profile can write to a disk: `yes or no`")
	flags.StringVar(&f.fromISO, "from-iso", "", "installer ISO `file`; LPMOS adds an answer file for an unattended install on the approved disk")
	flags.BoolVar(&f.fromDebian, "from-debian", false, "download the Debian 12 installer with apt on this host, and add a preseed file for an unattended install")
	flags.StringVar(&f.mirror, "mirror", "http://deb.debian.org/debian", "with --from-debian or --from-iso: `URL` of the package mirror")
	flags.StringVar(&f.rootPassword, "root-password", "", "with --from-debian or --from-iso: the root password as a crypt(3) `hash` from openssl passwd -6 (default: no password login)")
	flags.StringArrayVar(&f.keyFiles, "ssh-keys", nil, "with --from-debian or --from-iso: authorized_keys `file` with keys that root gets in addition to those of each install")
	flags.BoolVar(&w.Replace, "replace", false, "replace an existing boot profile with the same name")
	flags.BoolVar(&f.allowLockout, "allow-lockout", false, "create the profile even if the installer cannot finish")
	return cmd
}

// make sends the files and then the profile that names them.
func (f profileFiles) make(cmd *cobra.Command, c *client.Client, w types.ProfileRequest) (types.Profile, error) {
	if f.erases != "yes" && f.erases != "no" {
		return types.Profile{}, &cli.UsageError{Err: fmt.Errorf("--erases %s: must be yes or no", f.erases)}
	}
	w.Erases = new(f.erases == "yes")
	kinds := 0
	for kind, given := range map[fleet.ProfileKind]bool{fleet.ProfileKernel: f.kernel != "" || f.fromDebian || f.fromISO != "", fleet.ProfileScript: f.script != "", fleet.ProfileProgram: f.bios+f.uefi != ""} {
		if given {
			kinds++
			w.Kind = kind
		}
	}
	if kinds != 1 || f.kernel != "" && f.fromDebian || f.fromDebian && f.fromISO != "" {
		return types.Profile{}, &cli.UsageError{Err: errors.New("specify exactly one source for the profile: --from-iso, --from-debian, --kernel, --script, or --bios and --uefi")}
	}
	if slices.Contains(f.initrds, "") || slices.Contains(f.files, "") {
		return types.Profile{}, &cli.UsageError{Err: errors.New("--initrd and --file need a file name")}
	}
	var own []fleet.AnswerFile
	for _, path := range f.answers {
		text, err := textfile.ReadFile(path)
		if err != nil {
			return types.Profile{}, fmt.Errorf("cannot read answer file: %w", err)
		}
		own = append(own, fleet.AnswerFile{Name: storedName(path), Text: text})
	}
	if f.fromDebian {
		if err := f.debian(cmd, &w); err != nil {
			return types.Profile{}, err
		}
	}
	if f.fromISO != "" {
		done, err := f.iso(cmd, &w, own)
		if err != nil {
			return types.Profile{}, err
		}
		defer done()
	}
	if f.script != "" {
		var err error
		if w.Script, err = textfile.ReadFile(f.script); err != nil {
			return types.Profile{}, fmt.Errorf("cannot read script: %w", err)
		}
	}
	if !*w.Erases && !cmd.Flags().Changed("args") { // only an install has network settings
		w.Args = strings.Replace(w.Args, "{{network:debian-args}}", "netcfg/get_nameservers=", 1)
	}
	f.useStoredNames(cmd.ErrOrStderr(), &w, own)
	main := mainAnswer(f.builtIn.Main, f.builtIn.files, own, w.Args)
	if main >= 0 {
		own[main].Name = f.builtIn.Main
		_, _ = fmt.Fprintf(cli.Notes(cmd), "note: %q is served as %s, which the installer requests\n", f.answers[main], f.builtIn.Main)
	}
	if i := indexOfAnswer(own, f.builtIn.Main); i >= 0 {
		for _, a := range f.builtIn.Beside(own[i].Text) {
			f.builtIn.files = withOwn(f.builtIn.files, []fleet.AnswerFile{fleet.AnswerFile(a)})
		}
	}
	w.Answers = withOwn(f.builtIn.files, own)
	draft := f.draft(w)
	if err := fleet.CheckProfile(draft); err != nil { // before gigabytes are sent
		return types.Profile{}, &cli.Hinted{Err: &cli.UsageError{Err: err}, Hint: "see lpmos profile add --help for the available options and template variables"}
	}
	warnings, failures := f.review(cmd.Flags(), &draft, own)
	for _, warning := range warnings {
		_, _ = fmt.Fprintln(cli.Notes(cmd), "warning: "+warning)
	}
	if len(failures) > 0 && !f.allowLockout {
		return types.Profile{}, &cli.Hinted{Err: &cli.UsageError{Err: errors.New(strings.Join(failures, "; "))},
			Hint: "to create the profile anyway, add --allow-lockout"}
	}
	if err := f.send(cmd.Context(), c, &w); err != nil {
		return types.Profile{}, err
	}
	return c.PutProfile(cmd.Context(), w)
}

// draft returns the profile with placeholders for its files.
func (f *profileFiles) draft(w types.ProfileRequest) fleet.Profile {
	file := func(path string) *fleet.ProfileFile {
		if path == "" {
			return nil
		}
		return &fleet.ProfileFile{Name: storedName(path), Digest: strings.Repeat("0", 64), SizeBytes: 1}
	}
	p := fleet.Profile{Name: w.Name, Kind: w.Kind, Text: w.Text, Kernel: file(f.kernel), Args: w.Args, Script: shared.CleanScript(w.Script),
		BIOS: file(f.bios), UEFI: file(f.uefi), Answers: w.Answers, Erases: *w.Erases}
	for _, path := range f.initrds {
		p.Initrds = append(p.Initrds, *file(path))
	}
	for _, path := range f.files {
		p.Files = append(p.Files, *file(path))
	}
	return p
}

// keys reads the SSH public keys.
func (f *profileFiles) keys() (keys []string, err error) {
	for _, path := range f.keyFiles {
		text, err := textfile.ReadFile(path)
		if err != nil {
			return nil, fmt.Errorf("cannot read SSH keys: %w", err)
		}
		keys = append(keys, textfile.Lines(text)...)
	}
	return keys, nil
}

// packageCache is where Debian's packages are kept.
func packageCache(cmd *cobra.Command) (debian.Cache, error) {
	if cli.ClientOnly {
		return debian.Cache{}, &cli.Hinted{Err: &cli.UsageError{Err: errors.New("downloading Debian's netboot installer requires a Linux host with apt")},
			Hint: "run this command on the node's host, or use --from-iso with --kernel and --initrd from that release's netboot installer"}
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return debian.Cache{}, fmt.Errorf("cannot find the package cache: %w", err)
	}
	return debian.Cache{Dir: filepath.Join(cache, "lpmos", "packages"), Log: func(format string, a ...any) {
		_, _ = fmt.Fprintf(cli.Notes(cmd), format+"\n", a...)
	}}, nil
}

// debian fills in the kernel, initramfs and preseed of Debian's installer.
func (f *profileFiles) debian(cmd *cobra.Command, w *types.ProfileRequest) error {
	keys, err := f.keys()
	if err != nil {
		return err
	}
	preseed, err := debian.Preseed(f.mirror, f.rootPassword, keys)
	if err != nil {
		return &cli.UsageError{Err: err}
	}
	packages, err := packageCache(cmd)
	if err != nil {
		return err
	}
	installer, err := packages.Installer(cmd.Context(), "12")
	if err != nil {
		return err
	}
	f.kernel = installer.Kernel
	// The user's files come later and so override Debian's. One of the same name replaces it.
	isSameName := func(path string) bool { return storedName(path) == storedName(installer.Initrd) }
	if !slices.ContainsFunc(f.initrds, isSameName) {
		f.initrds = append([]string{installer.Initrd}, f.initrds...)
	}
	if w.Args == "" {
		w.Args = debian.InstallerArgs
	}
	if w.Text == "" {
		w.Text = "Debian's installer (" + installer.Package.Version + "), from " + f.mirror
	}
	f.builtIn.Main = "preseed.cfg"
	f.builtIn.Args = debian.InstallerArgs
	f.builtIn.TakesMirror = true
	f.builtIn.hasKeys = len(keys) > 0
	f.builtIn.files = []fleet.AnswerFile{{Name: f.builtIn.Main, Text: preseed}}
	return nil
}

// send sends every file to the node.
func (f profileFiles) send(ctx context.Context, c *client.Client, w *types.ProfileRequest) error {
	one := func(path string) (*fleet.ProfileFile, error) {
		if path == "" {
			return nil, nil
		}
		on, err := os.Open(cmp.Or(f.sources[path], path))
		if err != nil {
			return nil, fmt.Errorf("cannot read profile file: %w", err)
		}
		defer func() { _ = on.Close() }()
		got, err := c.UploadProfileFile(ctx, storedName(path), on)
		return &got, err
	}
	// ISO images go first, since they are the most likely not to fit.
	for _, path := range f.files {
		got, err := one(path)
		if err != nil {
			return err
		}
		w.Files = append(w.Files, *got)
	}
	var err error
	if w.Kernel, err = one(f.kernel); err != nil {
		return err
	}
	if w.BIOS, err = one(f.bios); err != nil {
		return err
	}
	if w.UEFI, err = one(f.uefi); err != nil {
		return err
	}
	for _, path := range f.initrds {
		got, err := one(path)
		if err != nil {
			return err
		}
		w.Initrds = append(w.Initrds, *got)
	}
	return nil
}

// warnOfDisklessMachines names the machines that boot the profile every time, and cannot boot its new version.
func warnOfDisklessMachines(cmd *cobra.Command, c *client.Client, profile string) {
	machines, _ := c.SelectMachines(cmd.Context(), "needs:you") // the profile is saved, and lpmos status lists them too
	for _, m := range machines {
		for _, p := range m.Problems {
			if p.Kind == types.ProblemProfile && m.EveryBoot.Profile == profile {
				cli.Row(cmd.ErrOrStderr(), "warning: "+p.Text)
			}
		}
	}
}
