package install

import "github.com/lpmos/lpmos/agent/sshport"

// sshPortParts set sshd's ports in the first boot: before sshd starts, and again after the user data's files and
// packages, which may have replaced sshd_config. Later boots leave the owner's changes alone.
func sshPortParts(ports []int) string {
	const once = "done=/var/lib/cloud/instance/lpmos-ssh-port\n[ ! -e $done ] || exit 0\ntouch $done\n"
	script := sshport.Script(ports)
	return mimePart("text/cloud-boothook", "lpmos-ssh-port", "#cloud-boothook\n#!/bin/sh\n"+once+script) +
		mimePart("text/x-shellscript", "lpmos-ssh-port-again", "#!/bin/sh\n"+script)
}
