package capture

import (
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
	for keep, want := range map[string]bool{"/etc": true, "/etc/gshadow": true, shadowFile: false} {
		if locks := newFilter(Selection{Keep: []string{keep}}).editorOf(shadowFile) != nil; locks != want {
			t.Errorf("with --keep %s, passwords are locked: %v, want %v", keep, locks, want)
		}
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
	v, err := surveyOf(t, selection, "d 0 6 9 /", "f 8 10 1 /etc/shadow", "f 16 8192 2 /srv/a", "f 16 8192 2 /srv/b", "f 0 999999999 1 /srv/sparse",
		"d 8 6 2 /home/teacher", "f 80000 40960000 1 /home/teacher/film", "d 0 6 2 /home/pupil/.ssh", "f 8 10 1 /home/pupil/.ssh/authorized_keys",
		"f 8 10 1 /home/pupil/.ssh/id_rsa", "f 0 0 1 /home/pupil/my bank.p12")
	must(t, err)
	c := &Capture{survey: v, storage: v.storage, Plan: *lvmPlan(t), machine: &machine{release: map[string]string{"ID": "linuxmint", "ID_LIKE": "ubuntu debian"},
		homes: map[string]string{"pupil": "/home/pupil", "root": "/root"}, processes: []string{"postgres"}, programs: []string{"sudo"}}}
	r := c.review()
	if r.FileBytes != 4*4096 || v.streamBytes != 8212 || !r.PasswordsLocked || r.DefaultUser != "ubuntu" || len(r.Warnings) != 1 || len(r.LeftOut) != 2 {
		t.Fatalf("got %+v, with %d bytes to stream", r, v.streamBytes)
	}
	got := slices.Concat(v.unmatched, r.LeftOut[0].Paths, r.LeftOut[1].Paths, r.KeyAccounts, r.PossibleSecrets, r.SplitFlags, r.AddedPackages)
	want := []string{"/home/typo", "/home/pupil/.ssh/id_rsa", "/home/teacher", "pupil", "/home/pupil/my bank.p12", "--split /home=2GB,nodev", "cloud-init"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}

	_, err = surveyOf(t, Selection{}, "d 8 6 2 /home/.fscrypt")
	wantError(t, err, "encrypted directories")
}

func FuzzSurvey(f *testing.F) {
	f.Add("d 8 4096 2 /home\x00f 8 1 0 /home/a/.ssh\x00f 1 1 1 //\x00", "/home/[a", "/home/*/.ssh")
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
