package capture

import "testing"

func TestSSHDSettingsThatChangeTheLoginsAreNamed(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]int{
		"AllowUsers teacher": 1,
		"AuthorizedKeysFile .ssh/authorized_keys /etc/ssh/keys/%u":          1,
		"  trustedusercakeys=/etc/ssh/ca.pub":                               1,
		"AuthorizedKeysCommand /usr/bin/sss_ssh_authorizedkeys":             1,
		"AuthorizedKeysFile\t.ssh/authorized_keys %h/.ssh/authorized_keys2": 0,
		"AuthorizedKeysCommand none":                                        0,
		"AuthorizedKeysCommandUser nobody":                                  0,
		" # AllowUsers teacher":                                             0,
	} {
		if got := sshdWarnings(parseSSHD(line)); len(got) != want {
			t.Errorf("%q gives the warnings %q, want %d", line, got, want)
		}
	}
}

func FuzzSSHD(f *testing.F) {
	f.Add("HostKey \"/etc/ssh/ssh_host_rsa_key\"\nAuthorizedKeysCommand=\n")
	f.Fuzz(func(t *testing.T, text string) {
		settings := parseSSHD(text + "\nHostKey /srv/key\nAllowUsers a")
		if checkHostKeys(settings) == nil || len(sshdWarnings(settings)) == 0 {
			t.Error("the last two settings are missed")
		}
	})
}
