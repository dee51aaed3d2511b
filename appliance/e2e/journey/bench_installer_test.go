//go:build system

package journey

import (
	"net/http"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/lpmos/lpmos/images/debian"
)

// minimalSystem overrides the preseed of lpmos profile add --from-debian with the least work that
// leaves a system with SSH.
const minimalSystem = `
d-i base-installer/install-recommends boolean false
d-i apt-setup/services-select multiselect
d-i apt-setup/enable-source-repositories boolean false
d-i pkgsel/run_tasksel boolean false
d-i pkgsel/include string openssh-server wget
`

// question starts the line on which the installer waits for a person.
const question = "Prompt: "

func (b *bench) debianInstaller() (from, to reading) {
	cache := debian.Cache{Dir: filepath.Join(repository(b.t), "build/cache"), Log: b.t.Logf}
	installer, err := cache.Installer(b.ctx, "12")
	b.do(err)
	preseed, err := debian.Preseed(b.serve(b.mirror())+"/debian", "$6$never$logs.in", nil)
	b.do(err)
	from, to = b.timeProfile(map[string]any{
		"kernel":  b.keepFile("linux", open(b.t, installer.Kernel)),
		"initrds": []any{b.keepFile("initrd.gz", open(b.t, installer.Initrd))},
		"args":    debian.InstallerArgs + " DEBIAN_FRONTEND=text",
		"answers": []any{map[string]any{"name": "preseed.cfg", "text": preseed + minimalSystem}},
	}, "Run /init as init process", "reboot: Restarting system|"+question, 2*time.Hour)
	if strings.Contains(b.said(b.machine.Name, 0), question) {
		b.t.Fatalf("the installer stopped at a question after %s, and %s of processor time; see its console below", to.at.Sub(from.at).Round(time.Second), to.cpu-from.cpu)
	}
	path := "/api/v1/machines/" + b.machineOf(b.machine.MAC).ID
	b.await("the installed system comes up", func() bool {
		var is profiled
		b.call("GET", path, nil, &is)
		return is.LastBoot != nil && is.LastBoot.CameUp != nil
	})
	return from, to
}

// mirror passes downloads on to the mirror of this host's apt, to which the rack has no route.
func (b *bench) mirror() http.Handler {
	out, err := exec.Command("apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian", "Identifier: Packages").Output()
	b.do(err)
	first, _, _ := strings.Cut(string(out), "\n")
	mirror, err := url.Parse(first)
	if err != nil || mirror.Scheme != "http" && mirror.Scheme != "https" {
		b.t.Fatal("this host's apt has no Debian mirror on HTTP; add one to its sources and run apt-get update")
	}
	mux := http.NewServeMux()
	mux.Handle("GET /debian/", http.StripPrefix("/debian", &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(mirror) },
		ModifyResponse: func(res *http.Response) error {
			if res.StatusCode >= 400 {
				b.t.Logf("the mirror answers %s for %s", res.Status, res.Request.URL.Path)
			}
			return nil
		},
	}))
	return mux
}
