package cloudinit

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"strconv"
	"strings"
	"testing"
)

// wrapped returns a cloud-config in each way that cloud-init takes one.
func wrapped(config string) map[string]string {
	whole := "#cloud-config\n" + config + "\n"
	message := func(headers, body string) string {
		return "Content-Type: multipart/mixed; boundary=\"b\"\nMIME-Version: 1.0\n\n--b\nContent-Type: text/x-shellscript\n\n#!/bin/sh\n--b\n" + headers + "\n\n" + body + "\n--b--\n"
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, _ = w.Write([]byte(whole))
	_ = w.Close()
	const inBase64 = "\nContent-Transfer-Encoding: base64"
	return map[string]string{
		"plain":    whole,
		"template": "## template: jinja\n#cloud-config\n{% if true %}\nfinal_message: {{ v1.distro }}\n" + config + "\n{% endif %}\n",
		"archive":  "#cloud-config-archive\n- \"#!/bin/sh\"\n- type: text/cloud-config\n  content: " + strconv.Quote(config) + "\n",
		"MIME":     message("Content-Type: text/cloud-config"+inBase64, base64.StdEncoding.EncodeToString([]byte(config))),
		"nested":   message("Content-Type: multipart/mixed; boundary=c", "--c\nContent-Type: text/plain\n\n"+whole+"\n--c--"),
		"gzip":     message("Content-Type: application/x-gzip"+inBase64, base64.StdEncoding.EncodeToString(packed.Bytes())),
	}
}

var overriding = []struct {
	config string
	want   string // in the warnings; empty if there are none
}{
	{"users: [{name: ops}]\nssh_authorized_keys: [k]\nphone_home: {url: u}", ""},
	{"hostname: db-1\nfqdn: db-1.example.org\npreserve_hostname: false", ""},
	{"vendor_data: {enabled: true}\nallow_public_ssh_keys: false", ""},
	{"cloud_init_modules: [set-hostname, [users-groups, always], {name: cc_ssh}]\ncloud_final_modules: [phone-home]", ""},
	{"hostname: template", `will be named "template"`},
	{"fqdn: vm.example.org", `the FQDN "vm.example.org"`},
	{"preserve_hostname: yes", "will keep the image's hostname"},
	{"vendor_data: {enabled: false}", "will not report"},
	{"vendor_data: false", "will not report"},
	{"vendor_data: {disabled_handlers: [text/cloud-boothook]}", "will not be expanded"},
	{"vendor_data: {enabled: off}\nusers: [ops]", "add default to users"},
	{"vendor_data: {prefix: /bin/true}\nphone_home: {url: u}", "sets a prefix"},
	{"allow_public_ssh_keys: false\nssh_authorized_keys: [k]", "will not work"},
	{"cloud_init_modules: [set_hostname, users_groups]", "will not work"},
	{"cloud_init_modules: [ssh, users_groups]", "omits set_hostname"},
	{"cloud_final_modules: [scripts-user]", "may not report"},
	{"cloud_final_modules: [phone-home]\nphone_home: {url: u}", "may not report"},
}

func wantWarning(t *testing.T, text string, g Given, want string) {
	t.Helper()
	got := strings.Join(OverridesOf(text).Warnings(g), "\n")
	if !strings.Contains(got, want) || (want == "" && got != "") {
		t.Errorf("the warnings are %q, want %q, for\n%s", got, want, text)
	}
}

func TestWhatUserDataCancelsIsFoundInEveryWrapping(t *testing.T) {
	t.Parallel()
	for _, c := range overriding {
		for _, text := range wrapped(c.config) {
			wantWarning(t, text, Given{Hostname: "db-1", Keys: true}, c.want)
		}
	}
}

func TestWarningsAboutTemplatesAndUnseenParts(t *testing.T) {
	t.Parallel()
	const template = "## template: jinja\n#cloud-config\n"
	for text, want := range map[string]string{
		template + "hostname: {{ ds.meta_data.lpmos.name }}":                         "",
		template + "fqdn: {{ v1.local_hostname }}.example.org":                       "",
		template + "hostname: n-{{ ds.meta_data.lpmos.serial }}":                     `named "n-{{ ds.meta_data.lpmos.serial }}"`,
		template + "hostname: {{ ds.meta_data.hostname }}":                           "",
		"#!/bin/sh\nhostname: x":                                                     "",
		`{"ignition": {"version": "3.3.0"}, "x": "{{ lpmos.name }}"}`:                "",
		"#include\nhttp://192.0.2.1/a":                                               "included files could not be checked",
		"#cloud-config-archive\n- \"hostname: first\"\n- \"hostname: db-1.example\"": "",
	} {
		wantWarning(t, text, Given{Hostname: "db-1", Keys: true}, want)
	}
}

func TestDisksNeedTheVendorData(t *testing.T) {
	t.Parallel()
	off := OverridesOf("#cloud-config\nvendor_data: {enabled: false}")
	for _, storage := range []bool{false, true} {
		warnings := strings.Join(off.Warnings(Given{Storage: storage}), "\n")
		if strings.Contains(warnings, "disk failures") != storage {
			t.Errorf("with storage %v, the warnings are %q", storage, warnings)
		}
	}
}
