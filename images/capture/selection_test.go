package capture

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestFilterDecidesAboutEachFile(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ exclude, keep, copied, leftOut string }{
		{copied: "/ /etc/ssh/sshd_config /etc/shadow /tmp/ /var/log/nginx/ /mnt/ /etc/systemd/system/cloud-init.target.wants/x /home/a/ssh",
			leftOut: "/etc/machine-id /etc/ssh/ssh_host_rsa_key /var/lib/cloud/a/b /etc/lpmos/disks.conf /etc/shadow- /tmp/a /swap.img " +
				"/var/log/nginx/error.log /srv/git/.ssh/ /root/.ssh/id_rsa /home/a/.zsh_history /mnt/hidden /etc/netplan/50.yaml"},
		{keep: "/home/a/.ssh/authorized_keys", copied: "/home/a/.ssh/ /home/a/.ssh/authorized_keys", leftOut: "/home/a/.ssh/id_rsa /home/b/.ssh/"},
		{keep: "/home/*/.ssh /var/log /etc/netplan", copied: "/home/b/.ssh/id_rsa /var/log/syslog /etc/netplan/a", leftOut: "/root/.ssh/"},
		{keep: "/ /etc /etc/* /var/lib/*", leftOut: "/etc/machine-id /var/lib/cloud/ /etc/ssh/ssh_host_rsa_key /root/.ssh/"},
		{keep: "/home/a/* /home/a/.* /etc/* /root/.config/*", copied: "/etc/netplan/a",
			leftOut: "/home/a/.ssh/ /home/a/.ssh/id_rsa /etc/shadow- /etc/krb5.keytab /etc/wireguard/wg0.conf /root/.config/lpmos/"},
		{keep: "/etc/wireguard/* /home/a/.ssh/* /root/.docker/config.json", copied: "/etc/wireguard/wg0.conf /home/a/.ssh/id_rsa /root/.docker/config.json"},
		{copied: "/home/a/.config/ /home/a/.config/git /home/a/.docker/ /etc/lpmos/",
			leftOut: "/timeshift/ /var/backups/lpmos/a /etc/lpmos/passphrase /home/SCHOOL/a/.config/lpmos/token " +
				"/var/lib/jenkins/.docker/config.json /srv/a/.local/share/keyrings/ /root/.local/share/fish/fish_history"},
		{exclude: "/home /srv/*.iso", keep: "/home/pupil", copied: "/home/ /home/pupil/a /homework /srv/a/b.iso",
			leftOut: "/home/teacher/ /home/pupil/.ssh/ /srv/a.iso"},
	} {
		f := newFilter(Selection{Exclude: strings.Fields(c.exclude), Keep: strings.Fields(c.keep), Swap: []string{"/swap.img"},
			Covered: map[string]bool{"/mnt": true}})
		for want, names := range map[bool]string{false: c.copied, true: c.leftOut} {
			for name := range strings.FieldsSeq(names) {
				clean, isDir := strings.CutSuffix(name, "/")
				if got := f.leavesOut(clean, isDir) != nil; got != want {
					t.Errorf("with --exclude %q and --keep %q, %s is left out: %v, want %v", c.exclude, c.keep, name, got, want)
				}
			}
		}
	}
}

func TestFilterKeepsPasswordsOnlyByName(t *testing.T) {
	t.Parallel()
	for keep, want := range map[string]bool{"/etc": true, "/etc/*": true, "/etc/gshadow": true, shadowFile: false} {
		if locks := newFilter(Selection{Keep: []string{keep}}).editorOf(shadowFile) != nil; locks != want {
			t.Errorf("with --keep %s, passwords are locked: %v, want %v", keep, locks, want)
		}
	}
}

func TestFilterKeepsNetworkSettingsByWildcard(t *testing.T) {
	t.Parallel()
	if newFilter(Selection{Keep: []string{"/etc/network/*"}}).editorOf("/etc/network/interfaces") != nil {
		t.Error("the file is replaced")
	}
}

func TestSelectionRefusesBadFlags(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"/etc/machine-id", "/etc/ssh/ssh_host_*", "/var/lib/cloud/instance/", "/etc/lpmos/../lpmos/disks.conf"} {
		_, err := NewSelection(nil, []string{name})
		wantError(t, err, "never kept")
	}
	for name, want := range map[string]string{"home": "absolute", "": "absolute", "/": "a clone needs", "/e*": "a clone needs", "/boot/": "a clone needs"} {
		_, err := NewSelection([]string{name}, nil)
		wantError(t, err, want)
	}
}

func surveyOf(t *testing.T, selection Selection, records ...string) (*survey, error) {
	st, err := lvmServer(t).storage(selection)
	must(t, err)
	v := newSurvey(st, selection)
	return v, eachRecord(strings.NewReader(strings.Join(records, "\x00")+"\x00"), v.add)
}

func TestReviewCountsAndNamesTheFiles(t *testing.T) {
	t.Parallel()
	selection := Selection{Exclude: []string{"/home/teacher", "/home/typo"}, Keep: []string{"/home/pupil/.ssh/authorized_keys"}}
	v, err := surveyOf(t, selection, "d 0 6 9 1:1 /", "f 8 10 1 1:2 /etc/shadow", "f 16 8192 2 1:3 /srv/a", "f 16 8192 2 1:4 /srv/b", "f 0 999999999 1 1:5 /srv/sparse",
		"d 8 6 2 1:6 /home/teacher", "f 80000 40960000 1 1:7 /home/teacher/film", "d 0 6 2 1:8 /home/pupil/.ssh", "f 8 10 1 1:9 /home/pupil/.ssh/authorized_keys",
		"f 8 10 1 1:10 /home/pupil/.ssh/id_rsa", "f 0 0 1 1:11 /home/pupil/my bank.p12")
	must(t, err)
	c := &Capture{survey: v, storage: v.storage, Plan: *lvmPlan(t), machine: &machine{release: map[string]string{"ID": "linuxmint", "ID_LIKE": "ubuntu debian"},
		accounts: []account{{name: "pupil", home: "/home/pupil"}, {name: "root", home: "/root"}}, programs: []string{"sudo"}}}
	r := c.review()
	if r.FileBytes != 4*4096 || v.streamBytes != 8212 || !r.PasswordsLocked || r.DefaultUser != "ubuntu" || len(r.Warnings) != 0 || len(r.LeftOut) != 2 {
		t.Fatalf("got %+v, with %d bytes to stream", r, v.streamBytes)
	}
	got := slices.Concat(v.unmatched, r.LeftOut[0].Paths, r.LeftOut[1].Paths, r.KeyAccounts, r.SplitFlags, r.AddedPackages)
	want := []string{"/home/typo", "/home/pupil/.ssh/id_rsa", "/home/teacher", "pupil", "--split /home=2GB,nodev", "cloud-init"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}

	_, err = surveyOf(t, Selection{}, "d 8 6 2 1:12 /home/.fscrypt")
	wantError(t, err, "encrypted directories")
}

func TestReviewNamesSecretsUnderOtherNames(t *testing.T) {
	t.Parallel()
	v, err := surveyOf(t, Selection{Exclude: []string{"/home/teacher"}}, "f 8 1 2 2:5 /home/answers", "f 8 1 2 1:5 /srv/other",
		"d 8 1 2 2:6 /home/teacher", "f 8 1 2 2:5 /home/teacher/answers")
	must(t, err)
	want := []string{"/home/answers"}
	if got := v.possibleSecrets(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSurveyRefusesToExcludeOnlyALinkOrABindMount(t *testing.T) {
	t.Parallel()
	s := localSession(t)
	dir, err := filepath.EvalSymlinks(t.TempDir())
	must(t, err)
	link, target := dir+"/home", dir+"/data"
	must(t, errors.Join(os.Mkdir(target, 0o700), os.Symlink("data", link)))
	for name, kind := range map[string]string{link: "l", "/export": "d"} {
		check := func(exclude ...string) error {
			st := &storage{binds: map[string]string{"/export": target}}
			v := newSurvey(st, Selection{})
			v.filter = &filter{} // the defaults would leave out the temporary directory
			for _, text := range exclude {
				v.filter.anywhere = append(v.filter.anywhere, &rule{text: text, reason: reasonExcluded, pattern: split(text)})
			}
			must(t, v.add(kind+" 0 0 1 1:1 "+name))
			return v.checkExcluded(s)
		}
		wantError(t, check(name), target)
		must(t, check(name, target))
	}
}

func TestReviewNamesWhatIsCopiedFromBehindAPrivatePath(t *testing.T) {
	t.Parallel()
	dir, err := filepath.EvalSymlinks(t.TempDir())
	must(t, err)
	link, target := dir+"/.aws", dir+"/dotfiles"
	must(t, errors.Join(os.Mkdir(target, 0o700), os.Symlink("dotfiles", link)))
	v := newSurvey(&storage{binds: map[string]string{"/home/teacher": "/srv/teacher", "/export": "/srv/public"}}, Selection{})
	v.filter = &filter{anywhere: []*rule{ // the defaults would leave out the temporary directory
		{text: ".aws", reason: reasonSecret, pattern: split(".aws")},
		{text: "/home", reason: reasonExcluded, pattern: split("/home")},
	}}
	must(t, errors.Join(v.add("l 0 0 1 1:1 "+link), v.add("d 0 0 1 1:2 /home"), v.checkExcluded(localSession(t))))
	want := []string{"/srv/teacher", target}
	slices.Sort(want)
	if got := v.possibleSecrets(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzSurvey(f *testing.F) {
	f.Add("d 8 4096 2 1:13 /home\x00f 8 1 0 1:14 /home/a/.ssh\x00f 1 1 1 1:15 //\x00", "/home/[a", "/home/*/.ssh")
	f.Fuzz(func(t *testing.T, listing, exclude, keep string) {
		selection, err := NewSelection([]string{exclude}, []string{keep})
		if err != nil {
			return
		}
		v := newSurvey(&storage{}, selection)
		_ = eachRecord(strings.NewReader(listing), v.add)
		if v.filter.leavesOut("/etc/machine-id", false) == nil {
			t.Error("the machine ID is kept")
		}
	})
}
