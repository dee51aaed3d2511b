package sshport

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// mock logs how a program is called. Only the units in $ACTIVE are enabled or active, and semanage fails.
const mock = `#!/bin/sh
case "${0##*/} $*" in
"systemctl -q "*) case " $ACTIVE " in *" $3 "*) exit 0 ;; esac; exit 1 ;;
selinuxenabled*) [ -n "$SELINUX" ]; exit ;;
semanage*) exit 1 ;;
semodule*) cat "$2" ;;
*) echo "${0##*/} $*" ;;
esac >>"$ROOT/calls"
`

func TestTheScriptMovesSSHDOnce(t *testing.T) {
	t.Parallel()
	const include = "Include /etc/ssh/sshd_config.d/*.conf\n"
	for name, c := range map[string]struct {
		config, env string
		want        map[string]string
	}{
		"with drop-ins": {include, "ACTIVE=", map[string]string{
			"etc/ssh/sshd_config": include, "etc/ssh/sshd_config.d/10-lpmos-port.conf": "Port 2222\nPort 22\n", "calls": "systemctl daemon-reload\n"}},
		"without drop-ins": {"Port 22\nMatch User a\n", "ACTIVE=sshd.service", map[string]string{
			"etc/ssh/sshd_config": "Port 2222\nPort 22\nMatch User a\n",
			"calls":               "systemctl daemon-reload\nsystemctl --no-block restart sshd.service\n"}},
		"with a socket": {include, "ACTIVE=ssh.socket", map[string]string{
			"etc/systemd/system/ssh.socket.d/10-lpmos-port.conf": "[Socket]\nBindIPv6Only=both\nListenStream=\nListenStream=2222\nListenStream=22\n",
			"calls": "systemctl daemon-reload\nsystemctl --no-block restart ssh.socket\n"}},
		"with SELinux": {include, "SELINUX=yes", map[string]string{
			"calls": "(portcon tcp 2222 (system_u object_r ssh_port_t ((s0) (s0))))\nsystemctl daemon-reload\n"}},
	} {
		root := t.TempDir()
		files := map[string]string{"etc/ssh/sshd_config": c.config, "run/keep": ""}
		for _, program := range []string{"systemctl", "selinuxenabled", "semanage", "semodule"} {
			files["bin/"+program] = mock
		}
		for file, text := range files {
			path := filepath.Join(root, file)
			if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o700)); err != nil {
				t.Fatal(err)
			}
		}
		inRoot := strings.NewReplacer("/etc/", root+"/etc/", "/run/", root+"/run/", "/usr/lib/", root+"/usr/lib/", "firewall-", "no-firewall-")
		for range 2 {
			sh := exec.Command("sh", "-c", inRoot.Replace(Script([]int{2222, 22})))
			sh.Env = []string{"PATH=" + root + "/bin:" + os.Getenv("PATH"), "ROOT=" + root, c.env}
			if out, err := sh.CombinedOutput(); err != nil || len(out) > 0 {
				t.Fatalf("%s: %v: %s", name, err, out)
			}
		}
		for file, want := range c.want {
			if got, _ := os.ReadFile(filepath.Join(root, file)); string(got) != want {
				t.Errorf("%s: %s is\n%s\nwant\n%s", name, file, got, want)
			}
		}
	}
}
