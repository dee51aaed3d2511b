package cloudinit

import (
	"fmt"
	"strings"
	"testing"
)

const blob = "AAAAC3NzaC1lZDI1NTE5AAAAIGf0kM4s9qk0c2T4dZ0q1xv1iJwYj4i1oZ7n8xk2m3Qe"

func TestKeysAreParsed(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"ssh-ed25519 " + blob: "<nil>",
		`restrict,command="a b" ssh-ed25519 ` + blob + " Ann's desk": "<nil>",
		"key: ssh-ed25519 " + blob:                                   "not a valid sshd option",
		"* ssh-ed25519 " + blob:                                      "not a valid sshd option",
		"ssh-dss AAAAB3NzaC1kc3M= old":                               "DSA key",
		"ssh-rsa " + blob:                                            "invalid or incomplete",
		"ssh-ed25519 " + blob[:60]:                                   "invalid or incomplete",
		"-----BEGIN OPENSSH PRIVATE KEY-----":                        "keep it secret",
		"---- BEGIN SSH2 PUBLIC KEY ----":                            "ssh-keygen -i",
	} {
		if got := fmt.Sprint(CheckKey(line)); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
}

func FuzzKey(f *testing.F) {
	f.Add("restrict ssh-ed25519 " + blob + " ann")
	f.Fuzz(func(t *testing.T, line string) {
		if CheckKey(line) == nil && !strings.Contains(line, "AAAA") {
			t.Error("a line without a key was accepted")
		}
	})
}

func TestWhichUserDataGivesALogin(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		"": false,
		"#cloud-config\n# password: x\nssh_authorized_keys: []":                 false,
		"#cloud-config\nusers: [{name: a, lock_passwd: false, sudo: NOPASSWD}]": false,
		"#cloud-config\nusers: [{name: a, passwd: $6$x}]":                       true,
		"#cloud-config\nssh_import_id: [gh:ann]":                                true,
		"#!/bin/sh\ncat key >> /root/.ssh/authorized_keys":                      true,
		"#include\nhttps://example.org/users":                                   true,
	} {
		if MayGiveLogin(text) != want {
			t.Errorf("%q: want %v", text, want)
		}
	}
}
