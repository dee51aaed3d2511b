package firstboot

import (
	"encoding/base64"
	"testing"
)

func TestUserDataThatMayChangeTheHostKeysRulesOutVerification(t *testing.T) {
	t.Parallel()
	encoded := func(kind, text string) string {
		return "Content-Type: multipart/mixed; boundary=b\nMIME-Version: 1.0\n\n--b\nContent-Type: " + kind +
			"\nContent-Transfer-Encoding: base64\n\n" + base64.StdEncoding.EncodeToString([]byte(text)) + "\n--b--\n"
	}
	const ignition = `{"ignition":{"version":"3.0.0"`
	for _, userData := range []string{
		"", "#cloud-config\nssh_authorized_keys: [a]\npackages: [nginx]\n", "#!/bin/sh\necho hello\n", ignition + "}}",
		encoded("text/x-shellscript", "#!/bin/sh\necho hello\n"),
	} {
		if !KeepsHostKey(userData) {
			t.Errorf("%q rules out the host key", userData)
		}
	}
	for _, userData := range []string{
		"#cloud-config\nssh_keys: {ed25519_private: x}\n",
		"#cloud-config\nssh_deletekeys: true\n",
		"#cloud-config\nssh_genkeytypes: [rsa]\n",
		"#cloud-config\nvendor_data: {enabled: false}\n",
		"#cloud-config\nruncmd: [rm /etc/ssh/ssh_host_*]\n",
		"#include\nhttp://127.0.0.1/more\n",
		encoded("text/cloud-config", "#cloud-config\nssh_deletekeys: false\n"),
		encoded("text/x-shellscript", "#!/bin/sh\necho HostKey /etc/own >>/etc/ssh/sshd_config\n"),
		encoded("text/cloud-config", "#cloud-config\nruncmd: [rm /etc/ssh/ssh_host_*]\n"),
		ignition + `},"storage":{"files":[{"path":"/etc/ssh/ssh_host_ed25519_key"}]}}`,
		ignition + `,"config":{"merge":[{"source":"http://127.0.0.1/more"}]}}}`,
	} {
		if KeepsHostKey(userData) {
			t.Errorf("%q counts as keeping the host key", userData)
		}
	}
}
