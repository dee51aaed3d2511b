package capture

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
)

// Selection is what the user and the source's mounts change about the default choice of files.
type Selection struct {
	Exclude, Keep []string // absolute paths, in which * and ? match within one name

	Swap    []string
	Covered map[string]bool // directories whose files are hidden by a mount that is not copied
	Homes   []Home          // of those with the same files, the first has the owner
	Keys    []exactPath     // that the search has found

	Packaged []exactPath // the exceptions to openVPNFiles
}

// exactPath is a path without wildcards. It survives JSON even if it is not UTF-8.
type exactPath string

func (p exactPath) MarshalText() ([]byte, error) { return []byte(strconv.Quote(string(p))), nil }

func (p *exactPath) UnmarshalText(text []byte) error {
	name, err := strconv.Unquote(string(text))
	*p = exactPath(name)
	return err
}

// The reasons for leaving a file out, in the order of the review.
const (
	reasonIdentity  = "identity"
	reasonSecret    = "secrets"
	ReasonKey       = "keys and password hashes"
	reasonHome      = "hidden files of homes"
	reasonNetwork   = "network"
	reasonHardware  = "boot and disks"
	reasonTemporary = "logs and temporary"
	reasonExcluded  = "excluded"
)

// defaults lists what is left out, with everything below it. A relative path starts with a dot, and matches in any
// directory. --keep overrides all but reasonIdentity.
var defaults = []struct{ reason, patterns string }{
	{reasonIdentity, `/etc/machine-id /var/lib/dbus/machine-id /etc/hostname /etc/ssh/ssh_host_* /etc/dropbear/*_host_key*
		/var/lib/cloud /etc/cloud/cloud.cfg.d/zz-lpmos.cfg /var/lib/lpmos-first-boot /etc/lpmos/disks.conf /etc/lpmos/disks
		/usr/local/sbin/lpmos-disks /etc/systemd/system/lpmos-disks-* /etc/systemd/system/*/lpmos-disks-*
		/etc/systemd/system/lpmos-up.service /etc/systemd/system/*/lpmos-up.service
		/var/lib/systemd/random-seed /var/lib/urandom/random-seed /var/lib/systemd/credential.secret /var/lib/docker/engine-id
		/etc/cloud/cloud-init.disabled /etc/cloud/ds-identify.cfg /etc/systemd/system/cloud-init*.service
		/etc/systemd/system/cloud-init.target /etc/systemd/system/cloud-config.service /etc/systemd/system/cloud-final.service
		/etc/systemd/system-generators/cloud-init-generator`},
	{reasonSecret, `/etc/shadow?* /etc/gshadow?* /etc/passwd- /var/backups/*shadow* /etc/security/opasswd /etc/.git
		/var/cache/debconf/passwords.dat /root/*-ks.cfg /etc/cloud/cloud.cfg.d/99-installer.cfg /var/lib/sss/db/*
		/etc/krb5.keytab /var/lib/samba/private/* /etc/salt/pki/* /etc/salt/minion_id /etc/puppetlabs/puppet/ssl
		/var/lib/puppet/ssl /var/lib/tailscale/* /var/lib/zerotier-one/identity.* /etc/wireguard/* /etc/pki/consumer/*
		/etc/pki/entitlement/* /var/lib/ubuntu-advantage/private/* /etc/cryptsetup-keys.d /var/lib/lpmos/*
		/etc/lpmos/passphrase* /etc/lpmos/secret* /var/backups/lpmos/* /timeshift .config/lpmos .docker/config.json
		.local/share/keyrings .local/share/fish/fish_history .ssh .gnupg .aws .kube .netrc .git-credentials
		.pgpass .*_history .histfile /etc/wpa_supplicant.conf /etc/wpa_supplicant/*.conf /var/lib/iwd/*
		/etc/apt/auth.conf /etc/apt/auth.conf.d/* /etc/rancher/node /var/lib/docker/swarm/* ` + snakeoilKey + " " + openVPNFiles},
	{reasonNetwork, `/etc/netplan/* /etc/network/interfaces.d/* /etc/NetworkManager/system-connections/* /etc/systemd/network/*
		/etc/sysconfig/network-scripts/ifcfg-* /etc/sysconfig/network-scripts/route*-* /etc/sysconfig/network/ifcfg-[^l]*
		/etc/sysconfig/network/routes /etc/udev/rules.d/70-persistent-net.rules /etc/dhcpcd.duid /var/lib/dhcp/*
		/var/lib/dhclient/* /var/lib/dhcpcd/* /var/lib/NetworkManager/* /var/lib/wicked/* /var/lib/systemd/network/*`},
	{reasonHardware, `/boot/initrd.img-* /boot/initramfs-* /boot/initrd-* /boot/*-0-rescue-* /boot/loader/entries/*-0-rescue.conf
		/boot/grub*/device.map /etc/initramfs-tools/conf.d/resume /etc/crypttab /etc/growroot-disabled /etc/lvm/devices/*
		/etc/lvm/backup/* /etc/lvm/archive/* /etc/iscsi/initiatorname.iscsi /etc/nvme/hostnqn /etc/nvme/hostid`},
	{reasonTemporary, `/tmp/* /var/tmp/* /var/log/journal/* /var/crash/* /var/lib/systemd/coredump/*`},
}

// pattern is a path, split at its slashes.
type pattern []string

func split(name string) pattern {
	return strings.FieldsFunc(name, func(r rune) bool { return r == '/' })
}

// overlaps reports whether the pattern and the path agree as far as both go.
func (p pattern) overlaps(names []string) bool {
	for i := range min(len(p), len(names)) {
		if !matchName(p[i], names[i]) {
			return false
		}
	}
	return true
}

// covers reports whether the pattern matches the path or one of its directories.
func (p pattern) covers(names []string) bool { return len(names) >= len(p) && p.overlaps(names) }

func matchName(glob, name string) bool {
	if glob == name {
		return true
	}
	matched, _ := path.Match(glob, name) // an invalid pattern matches only itself
	return matched
}

// rule leaves files out.
type rule struct {
	text, reason string
	pattern      pattern
}

// isPrivate reports whether the rule, which may be nil, protects secrets or what the user has excluded.
func (r *rule) isPrivate() bool {
	return r != nil && slices.Contains([]string{reasonSecret, ReasonKey, reasonHome, reasonExcluded}, r.reason)
}

// depth returns how many names of the path make up what the rule matches, or 0.
func (r *rule) depth(names []string) int {
	if !path.IsAbs(r.text) {
		for i, name := range names {
			if name[0] == '.' && r.pattern.covers(names[i:]) {
				return i + len(r.pattern)
			}
		}
		return 0
	}
	if r.pattern.covers(names) {
		return len(r.pattern)
	}
	return 0
}

// filter decides about each file. The review and the unpacking use the same one.
type filter struct {
	anywhere []*rule
	byTop    map[string][]*rule // by their first name, since most files are in /usr, which few rules concern
	keep     [][]pattern        // each --keep, and where it leads through the name of a home
	kept     []bool             // whether each of keep has made a difference
	covered  map[string]bool
	homes    map[string]homeRules // by directory
	keys     map[string]bool
	packaged []exactPath
}

var (
	coveredRule     = &rule{reason: reasonHardware}
	keyRule         = &rule{reason: ReasonKey}
	certificateRule = &rule{reason: reasonSecret}
)

func newFilter(s Selection) *filter {
	f := &filter{byTop: map[string][]*rule{}, covered: s.Covered, kept: make([]bool, len(s.Keep)),
		homes: map[string]homeRules{}, keys: map[string]bool{}, packaged: s.Packaged}
	add := func(reason string, texts []string) {
		for _, text := range texts {
			r := &rule{text: text, reason: reason, pattern: split(text)}
			if path.IsAbs(text) && len(r.pattern) > 1 && !strings.ContainsAny(r.pattern[0], `*?[\`) {
				f.byTop[r.pattern[0]] = append(f.byTop[r.pattern[0]], r)
			} else {
				f.anywhere = append(f.anywhere, r)
			}
		}
	}
	for _, group := range defaults {
		add(group.reason, strings.Fields(group.patterns))
	}
	add(reasonHardware, s.Swap)
	add(reasonExcluded, s.Exclude)
	for _, h := range slices.Backward(s.Homes) {
		f.homes[string(h.Dir)] = newHomeRules(h)
	}
	for _, name := range s.Keys {
		f.keys[string(name)] = true
	}
	for _, text := range s.Keep {
		k := split(text)
		patterns := []pattern{k}
		for _, h := range s.Homes {
			if name := split(string(h.Name)); h.Name != h.Dir && len(k) >= len(name) && k.overlaps(name) {
				patterns = append(patterns, append(split(string(h.Dir)), k[len(name):]...))
			}
		}
		f.keep = append(f.keep, patterns)
	}
	return f
}

// leavesOutEntry is leavesOut for a file that may be a link.
func (f *filter) leavesOutEntry(name string, isDir, isLink bool) *rule {
	r := f.leavesOut(name, isDir)
	if r == logRule && isLink {
		return nil
	}
	return r
}

// leavesOut returns the rule that keeps a file out of the image, or nil. name is clean and absolute.
func (f *filter) leavesOut(name string, isDir bool) *rule {
	names := split(name)
	if len(names) == 0 {
		return nil
	}
	if isCovered(f.covered, name) {
		return coveredRule
	}
	isKeptSecret := false // such as .ssh, which is kept with its keys
	for _, rules := range [][]*rule{f.byTop[names[0]], f.anywhere} {
		for _, r := range rules {
			depth := r.depth(names)
			if depth == 0 {
				continue
			}
			if strings.HasSuffix(r.text, "/*") {
				depth-- // naming the directory is enough to keep its files
			}
			if r.reason == reasonIdentity || !f.keeps(names, depth, isDir, r.reason == reasonSecret) {
				if r.text == openVPNFiles && slices.Contains(f.packaged, exactPath(name)) {
					continue
				}
				return r
			}
			isKeptSecret = isKeptSecret || r.reason == reasonSecret
		}
	}
	if r := f.homeRuleFor(name, names, isDir); r != nil {
		return r
	}
	key, isGenerated := generatedWith[name]
	switch {
	case !isDir && logRule.pattern.covers(names) && !f.keeps(names, len(logRule.pattern)-1, false, false):
		return logRule
	case f.keys[name] && !isKeptSecret && !f.keeps(names, len(names), false, true):
		return keyRule
	case isGenerated && f.leavesOut(key, false).isPrivate() && !f.keeps(names, len(names), false, false):
		return certificateRule
	}
	return nil
}

// homeRuleFor returns the rule of a home that keeps a file out of the image, or nil. names are those of the path.
func (f *filter) homeRuleFor(name string, names []string, isDir bool) *rule {
	end := 0
	for i, entry := range names {
		if h, isHome := f.homes[name[:end]]; isHome && h.ruleFor(entry) != nil && !f.keeps(names, i, isDir, false) {
			return h.ruleFor(entry)
		}
		end += len("/") + len(entry)
	}
	return nil
}

// keeps reports whether --keep overrides a rule that matches so many names of a path. It has to name what the rule
// matches, or a part of that: --keep /home/pupil keeps no SSH key, and neither does --keep '/home/pupil/*'.
func (f *filter) keeps(names []string, depth int, isDir, isSecret bool) (keeps bool) {
	for i, patterns := range f.keep {
		for _, k := range patterns {
			switch {
			case len(k) < depth:
			case isSecret && strings.Trim(k[depth-1], ".*?") == "":
			case k.covers(names):
				f.kept[i] = true
				keeps = true
			case isDir && k.overlaps(names): // it leads to what is kept
				keeps = true
			}
		}
	}
	return keeps
}

func isCovered(covered map[string]bool, name string) bool {
	for i := 1; i < len(name); i++ {
		if name[i] == '/' && covered[name[:i]] {
			return true
		}
	}
	return false
}

// excludes reports whether --exclude leaves out a whole directory.
func (s Selection) excludes(dir string) bool {
	names := split(dir)
	return slices.ContainsFunc(s.Exclude, func(text string) bool { return split(text).covers(names) }) &&
		!slices.ContainsFunc(s.Keep, func(text string) bool { return split(text).overlaps(names) })
}

// essentialPaths cannot be excluded.
var essentialPaths = strings.Fields(`/bin /boot/efi /boot/grub /boot/grub2 /dev /etc/fstab /etc/passwd /etc/shadow /lib /proc /run /sbin /sys
	/tmp /usr/bin /usr/lib /usr/sbin /var/lib/dpkg /var/lib/rpm`)

// NewSelection checks the values of --exclude and --keep.
func NewSelection(exclude, keep []string) (s Selection, err error) {
	if s.Exclude, err = cleanPatterns("--exclude", exclude); err != nil {
		return s, err
	}
	if s.Keep, err = cleanPatterns("--keep", keep); err != nil {
		return s, err
	}
	for _, name := range essentialPaths {
		if (Selection{Exclude: s.Exclude}).excludes(name) {
			return s, fmt.Errorf("--exclude would leave out %s, which a clone needs; remove that flag, or name something below it", name)
		}
	}
	byDefault := newFilter(Selection{})
	for _, name := range s.Keep {
		if r := byDefault.leavesOut(name, false); r != nil && r.reason == reasonIdentity {
			return s, fmt.Errorf("--keep %s: this is never kept, because each clone needs its own identity", name)
		}
	}
	return s, nil
}

func cleanPatterns(flag string, texts []string) (clean []string, err error) {
	for _, text := range texts {
		if !path.IsAbs(text) {
			return nil, fmt.Errorf("%s %.100q: specify an absolute path on the machine, such as /home/teacher", flag, text)
		}
		clean = append(clean, path.Clean(text))
	}
	return clean, nil
}
