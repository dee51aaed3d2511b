package images

import "testing"

func TestWhetherAnImageLacksALogin(t *testing.T) {
	t.Parallel()
	type tree = map[string]string
	const key = "ssh-ed25519 AAAA owner\n"
	for name, c := range map[string]struct {
		changes tree
		lacks   bool
	}{
		"locked accounts":      {nil, true},
		"no account files":     {tree{"etc/passwd": "", "etc/shadow": ""}, true},
		"only a comment":       {tree{"root/.ssh/authorized_keys": "# none\n\n"}, true},
		"the usual key file":   {tree{"etc/ssh/sshd_config": "AuthorizedKeysFile .ssh/authorized_keys\n#TrustedUserCAKeys /ca\n"}, true},
		"a separate /var":      {tree{"etc/fstab": "LABEL=var /var ext4 defaults 0 2\n"}, true},
		"a password":           {tree{"etc/shadow": "root:$6$salt$hash:1::::::\n"}, false},
		"an empty password":    {tree{"etc/shadow": "root::1::::::\n"}, false},
		"root's key":           {tree{"root/.ssh/authorized_keys": key}, false},
		"a user's key":         {tree{"home/ada/.ssh/authorized_keys2": key}, false},
		"keys elsewhere":       {tree{"etc/ssh/sshd_config.d/keys.conf": "AuthorizedKeysFile /etc/keys/%u\n"}, false},
		"an SSH CA":            {tree{"etc/ssh/sshd_config": "TrustedUserCAKeys /etc/ssh/ca.pub\n"}, false},
		"a separate /home":     {tree{"etc/fstab": "LABEL=home /home ext4 defaults 0 2\n"}, false},
		"an unreadable shadow": {tree{"etc/shadow": "", "etc/shadow/x": "x"}, false},
		"no Linux":             {tree{"etc/os-release": ""}, false},
	} {
		files := tree{
			"etc/passwd": "root:x:0:0::/root:/bin/bash\nlp:x:7:7::/var/spool/lpd:/usr/sbin/nologin\nada:x:1000:1000::/home/ada:/bin/sh\n",
			"etc/shadow": "root:*:1::::::\nlp:!*:1::::::\nada:!$6$salt$hash:1::::::\n",
		}
		for path, text := range c.changes {
			files[path] = text
		}
		const mib = 2048
		root := part{kind: typeData, data: ext4(t, cloudSystem(files)), first: mib, last: 3*mib - 1}
		s := openStore(t, t.TempDir())
		_, digest := mustImport(t, s, partitioned(4*mib*512, 512, 128, 4*mib-1, root))
		if got := s.LacksLogin(digest); got != c.lacks {
			t.Errorf("%s: got %t, want %t", name, got, c.lacks)
		}
	}
}
