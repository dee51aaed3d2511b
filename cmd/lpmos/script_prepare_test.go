package main

import (
	"os"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/imagetest"
)

// unpreparedImage is "unprepared-image FILE BUILD": the outline of a Debian that has no RAID tools yet.
func unpreparedImage(ts *testscript.TestScript, _ bool, args []string) {
	image := imagetest.Ready(scriptT{ts: ts}, map[string]string{
		wire.MirrorMark:                "",
		"/usr/sbin/mdadm":              "",
		"/etc/os-release":              "ID=debian\nVERSION_ID=13\nPRETTY_NAME=\"Debian " + args[1] + "\"\n",
		"/bin/sh":                      "\x7fELF" + string(make([]byte, 14)) + "\x3e\x00",
		"/usr/bin/apt-get":             "#!/bin/sh\n",
		"/usr/bin/grub-mkconfig":       "#!/bin/sh\n",
		"/boot/vmlinuz-6.1":            "kernel",
		"/lib/modules/6.1/modules.dep": "kernel/drivers/md/raid1.ko:\nkernel/drivers/net/virtio_net.ko:\n",
	})
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), image, 0o600))
}
