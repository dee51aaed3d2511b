//go:build linux

package debian

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// The late_command runs on a temporary directory, and then so does the script that it has installed.
func TestTheInstalledOSReportsItsHostKeysUntilTheNodeAccepts(t *testing.T) {
	t.Parallel()
	for _, client := range []string{"curl", "wget"} {
		t.Run(client, func(t *testing.T) {
			testkit.Need(t, client)
			var requests atomic.Int32
			node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if got := r.PostFormValue("pub_key_ed25519"); got != "ssh-ed25519 AA+/+=" || r.PostFormValue("hostname") == "" {
					t.Errorf("got %v, want a hostname and the host key", r.PostForm)
				}
				if requests.Add(1) == 1 {
					w.WriteHeader(http.StatusServiceUnavailable)
				}
			}))
			defer node.Close()
			preseed, err := Preseed("http://mirror.invalid/debian", "", []string{"ssh-rsa AAAA anna"})
			if err != nil {
				t.Fatal(err)
			}
			late := regexp.MustCompile(`late_command string ((?:.*\\\n)*.*)`).FindStringSubmatch(preseed)[1]
			hasCurl := map[string]string{"curl": "true", "wget": "false"}[client]
			late = strings.NewReplacer("{{network:debian-script}}", "true", "{{keys:printf}}", `ssh-rsa BBBB\n`, "{{up}}", node.URL,
				"in-target ", "", "/target/", "./", " /root/", " ./root/", "/etc/", "./etc/", "systemctl", "true", "sleep", "true",
				"command -v curl", hasCurl).Replace(late)
			cmd := exec.Command("sh", "-ec", "mkdir -p etc/ssh etc/systemd/system\n"+late+
				"\necho 'ssh-ed25519 AA+/+= root@a&b' >etc/ssh/ssh_host_ed25519_key.pub; sh etc/lpmos-up.sh 2>/dev/null; find . -type f | sort")
			cmd.Dir = t.TempDir()
			cmd.Env = []string{"PATH=" + os.Getenv("PATH")} // without a proxy
			out, err := cmd.CombinedOutput()
			if want := "./etc/ssh/ssh_host_ed25519_key.pub\n./root/.ssh/authorized_keys\n"; err != nil || string(out) != want {
				t.Errorf("got %q (%v), want only the files %q", out, err, want)
			}
			keys, err := os.ReadFile(cmd.Dir + "/root/.ssh/authorized_keys")
			if string(keys) != "ssh-rsa AAAA\nssh-rsa BBBB\n" || requests.Load() != 2 {
				t.Errorf("got the keys %q (%v) and %d requests, want both keys and 2 requests", keys, err, requests.Load())
			}
		})
	}
}
