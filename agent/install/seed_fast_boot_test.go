package install

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestASystemReportsItsBootsUntilOneCameThroughTheFirmware(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	var heard []string
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/up/token"+wire.BootSuffix {
			http.NotFound(w, r)
			return
		}
		mu.Lock()
		defer mu.Unlock()
		heard = append(heard, r.PostFormValue(wire.BootField))
	}))
	defer node.Close()
	s := newSystem(t, "")
	hook := bootHook([]string{node.URL + "/another/node", node.URL + "/up/token"})
	hook = strings.ReplaceAll(hook, "/sys/kernel/boot_params", s.root)
	const kexec, grub = "\xd0", "\x72"
	for _, loader := range []string{kexec, "", grub, grub} {
		s.write("data", strings.Repeat("\x00", 528)+loader)
		s.run(hook + "wait\n")
	}
	mu.Lock()
	defer mu.Unlock()
	if want := []string{wire.BootFirst, wire.BootFirst, wire.BootLater}; !slices.Equal(heard, want) {
		t.Errorf("the node hears %q, want %q", heard, want)
	}
}

func TestOnlyAFastBootBringsTheHook(t *testing.T) {
	t.Parallel()
	for _, entry := range []*wire.BootEntry{nil, {}} {
		g := wire.Grant{PhoneHome: "http://node/up/token", Plan: wire.Plan{FastBoot: entry}}
		if strings.Contains(vendorData(g, hostKey{}), "lpmos-boot") != (entry != nil) {
			t.Errorf("with the entry %v the vendor data is\n%s", entry, vendorData(g, hostKey{}))
		}
	}
}
