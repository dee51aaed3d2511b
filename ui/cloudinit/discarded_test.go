package cloudinit

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const (
	opsUser     = "users: [{name: ops, ssh_import_id: [x]}]\n"
	opsConfig   = "#cloud-config\n" + opsUser
	opsTemplate = "## template: jinja\n" + opsConfig
	opsCommand  = opsTemplate + "runcmd:\n- echo "
)

// useCase is user data that tries to create the user ops. The system test checks each against cloud-init.
type useCase struct {
	text    string
	warning string // empty if cloud-init uses all of it
	login   bool   // ops is created
	lost    string // where cloud-init logs nothing: what is missing from its result
}

var badDocuments = []useCase{
	{"#cloud-config\nautoinstall:\n  identity: {username: ops, password: x}\n", "line 2: cloud-init ignores autoinstall", false, "ops"},
	{"#cloud-config\nautoinstall:\n  user-data:\n    " + opsUser, "profile add", false, "ops"},
	{"#cloud-config\nidentity: {username: ops, password: x}\n", "unknown key", false, "ops"},
	{opsConfig + "network: {version: 2, ethernets: {eno1: {addresses: [10.0.0.9/24]}}}\n", "--network-config", true, "10.0.0.9"},
	{opsTemplate + "{# a\nb #}\n{% if true %}\nnetwork: {config: disabled}\n{% endif %}\n", "line 7: cloud-init ignores the network key", true, "disabled"},

	{opsCommand + "'{{.Driver}}'\n", `line 5: Jinja syntax error (unexpected ".")`, false, ""},
	{opsCommand + "${#list[@]}\n", "line 5: Jinja syntax error ({# starts", false, ""},
	{opsCommand + "{{ $labels.instance }}\n", "Jinja syntax error", false, ""},
	{opsCommand + "{{json .}}\n", "Jinja syntax error", false, ""},
	{opsCommand + "{{ v1.distro }\n", "Jinja syntax error", false, ""},
	{opsCommand + "{{ include \"a\" . }}\n", "Jinja syntax error", false, ""},
	{opsCommand + "{%Y-%m}t\n", "Jinja syntax error", false, ""},
	{opsCommand + "{% if true %}a\n", "{% endif %} is missing", false, ""},
	{opsCommand + "{% raw %}a\n", "endraw", false, ""},
	{opsCommand + "{% for a in [1] %}{% break %}{% endfor %}\n", `tag "break"`, false, ""},
	{opsTemplate + "# {{ }}\n", "line 4: Jinja syntax error", false, ""},
	{opsCommand + "{{ v1.distro | b64encode }}\n", `no filter "b64encode"`, false, ""},
	{opsCommand + "{{ v1.distro is match('a') }}\n", `no test "match"`, false, ""},
	{opsCommand + "{% include 'a' %}\n", "cannot load", false, ""},
	{"## template: jinja\n#!/bin/bash\necho ops:${#a} | chpasswd\n", "line 3: Jinja syntax error", false, ""},

	{opsCommand + "{{json .Config}}\n", `no variable "json"`, false, ""},
	{opsCommand + "${{ secrets.TOKEN }}\n", `no variable "secrets"`, false, ""},
	{opsCommand + "{{ lookup('env', 'A') }}\n", `no variable "lookup"`, false, ""},
	{opsCommand + "{{ lpmos.labels.rack }}\n", "use ds.meta_data.lpmos.labels.rack", false, ""},
	{opsCommand + "{{ ds.meta_data.local-hostname }}\n", "use _ instead of -", false, ""},
	{opsCommand + "{{ ds.meta_data.placement.zone | default('a') }}\n", "whole template", false, ""},
	{opsCommand + "{{ ds.metadata.hostname }}\n", `"ds.metadata"`, false, ""},
	{opsCommand + "{{ v1.hostname | tojson }}\n", "whole template", false, ""},
	{opsCommand + "{{ ds.meta_data.local_ipv4 }}\n", "CI_MISSING", true, ""},
	{opsCommand + "{{ ds['meta_data']['name'] }}\n", "CI_MISSING", true, ""},
	{opsCommand + "{{name}}\n", "CI_MISSING", true, ""},
	{opsCommand + "{% set a = v1.fqdn %}{{ a }}\n", "CI_MISSING", true, ""},
	{opsCommand + "{% if distro %}{{ inventory_hostname }}{% endif %}\n", "CI_MISSING", true, ""},
	{opsCommand + "{% if distro %}{{ ds.meta_data.local_ipv4 }}{% endif %}\n", "CI_MISSING", true, ""},
	{opsCommand + "{% for a in [1] %}{{ v1.hostname }}{% endfor %}\n", "CI_MISSING", true, ""},

	{"## template: jinja\n#include\nhttp://192.0.2.1/{{ v1.distro }}\n", "ignores a templated #include", false, ""},
	{"## template: jinja\n{% set a = 1 %}\n#include-once\nhttp://192.0.2.1/\n", "ignores a templated #include-once", false, ""},
	{"## template: jinja\n" + inArchive("", opsConfig), "ignores a templated #cloud-config-archive", false, ""},
	{"## template: jinja\n#cloud-boothook\nchpasswd\n", "ignores a templated #cloud-boothook", false, ""},
	{"## template: jinja\n{% set a = 1 %}\n" + opsUser, "does not start with", false, ""},
	{"## template: jinja2\n" + opsConfig, "very first line", false, ""},
	{"\n" + opsTemplate, "very first line", false, ""},
	{"#cloud-config\n## template: jinja\n" + opsUser + "runcmd: ['a {{ local_hostname }}']\n", "must be its first line", true, "web-1"},
	{opsTemplate + "locale: {% if distro %}a{% else %}b{% endif %}\ntimezone: UTC\n", "removes the newline", false, ""},
	{opsTemplate + "final_message: {{ v1.distro }}: up\n", "not valid YAML", false, ""},

	{opsConfig + "runcmd:\n- curl -H \"Accept: text/plain\" a\n", "line 4: YAML reads this command as a mapping", true, ""},
	{opsCommand + "name: {{ v1.distro }}\n", "line 5: YAML reads this command as a mapping", true, ""},
	{opsConfig + "bootcmd: [true]\n", "skips all commands in bootcmd", true, ""},
	{opsConfig + "runcmd: |\n  reboot\n", "instead of a list", true, ""},
	{"#cloud-config\nruncmd:\n- echo ops:x | chpasswd\n- echo done: yes\n", "skips all commands in runcmd", false, ""},
	{opsConfig + "runcmd: [[chmod, 0644, /a]]\n", "quote the argument", true, "0644"},
	{opsConfig + "write-files: [{path: /motd}]\n", "did you mean write_files", true, "/motd"},
	{opsConfig + "write_files:\n- path: /first\n  path: /second\n", "line 5: duplicate key path", true, "/first"},
	{opsConfig + "runcmd: ['echo {{ ds.meta_data.lpmos.name }}']\n", "will not be substituted", true, "web-1"},
	{opsConfig + "runcmd: [first]\nruncmd: [second]\n", "duplicate key", true, "first"},
	{opsConfig + "write_files: [{path: /a, content: {a: 1}}]\n", "content as a mapping", true, ""},
	{opsConfig + "write_files: [{path: /a, content: 1}]\n", "content as a number", true, ""},
	{opsConfig + "write_files: [{content: a}]\n", "no path", true, ""},
	{opsConfig + "write_files: [{path: /a, permissions: 644}]\n", "mode 01204", true, "/a 644"},
	{"#cloud-config\nusers:\n- ops:\n    passwd: x\n", "has no name", false, `{"ops"`},
	{"#cloud-config-jsonp\n" + opsUser, "not a JSON list", false, ""},
}

var containerCases = []useCase{
	{inMessage(typeConfig, opsCommand+"{{ v1.local_hostname }}\n"), "change the type to text/jinja2", true, "web-1"},
	{inArchive(typeConfig, opsCommand+"{{ v1.local_hostname }}\n"), "change the type to text/jinja2", true, "web-1"},
	{inMessage(typeTemplate, opsConfig), "very first line", false, ""},
	{inMessage("text/yaml", opsConfig), `type "text/yaml"`, false, ""},
	{inMessage(typePlain, opsUser), `type "text/plain"`, false, ""},
	{inMessage(typeScript, "chpasswd\n"), "is a shebang", false, "#!"},
	{inMessage("application/gzip", opsConfig), "cannot decompress", false, ""},
	{inMessage("application/octet-stream", gzipped(opsConfig)), "application/gzip", false, ""},
	{inMessage("application/gzip", gzipped(opsConfig+"a: b: c")), "part 1, line 3, column 5", false, ""},
	{"MIME-Version: 1.0\nContent-Type: text/cloud-config\n\n" + opsConfig + "a: b: c", "ignores this part", false, ""},
	{"MIME-Version: 1.0\n\n" + opsConfig + "runcmd: [echo 世界]", "non-ASCII", true, "世界"},
	{inMessage("application/gzip", gzipped(opsConfig+"runcmd: [echo 世界]")), "non-ASCII", true, "世界"},
	{inArchive(typePlain, opsConfig), `type "text/plain"`, false, ""},
	{inArchive("", opsConfig) + "- {type: script, content: a}", "ignore all user data", false, ""},
	{inArchive("", "#include\nhttp://192.0.2.1/"), "inside an archive", false, ""},
	{inArchive("", inArchive("", opsConfig)), "inside an archive", false, ""},
	{inArchive("", opsConfig) + `- "users: [ann]"`, "part 2, users replaces", false, "ops"},

	{inArchive("", opsConfig) + `- "users: [ann]\nmerge_how: list(append)+dict(no_replace,recurse_list)"`, "", true, ""},
	{inMessage(typeConfig, opsTemplate), "", true, ""},
	{inMessage(typeConfig, opsUser+"runcmd: [echo 世界]"), "", true, ""},
	{inMessage(typeScript, opsCommand+"{{ distro }}"), "", true, ""},
	{inMessage(typeTemplate, "##template:jinja\n"+opsConfig), "", true, ""},
	{opsConfig + "# MIME-Version: 1.0\n", "", true, ""},
}

var validTemplates = []string{
	opsCommand + "{{ ds.meta_data.hostname }} {{ v1.local_hostname }} {{ instance_id }} {{ ds.meta_data['local-hostname'] }}\n",
	opsCommand + "{{ ds.meta_data.lpmos.labels.rack_unit | int + 1 }} {{ ds.meta_data.lpmos.labels.role | default('a') }}\n",
	opsCommand + "{% raw %}'{{.Driver}}' ${#list[@]} {%Y}{% endraw %} done\n",
	opsCommand + "{{ '{{' }}.Driver{{ '}}' }} ${{ '{#' }}a} {{ \"a\\\"}}\" }}\n",
	opsCommand + "${HOME} $(date +%s) ${a%%.*} ${a#b} {a,b} }} %} #}\n",
	opsCommand + "{{ ds.meta_data.lpmos.address.split('.')[-1] }} {{ distro[:3] }} {{ distro[::-1] }} {{ [1, 2,].0 }}\n",
	opsCommand + "{{ '%03d' % 7 }} {{ 2 ** 3 // 2 }} {{ 1.5e3 }} {{ 0x1f }} {{ 1_000 }} {{ 'a' 'b' ~ 1 }} {{ -(1) }}\n",
	opsCommand + "{{ {'a': {'b': 1}}['a'].b }} {{ dict(a=1, **{}) | length }} {{ ds.meta_data.get('zone', 'a') }}\n",
	opsCommand + "{{ 'a' if 4 is divisibleby 2 and not 1 is in [2] else 'b' }} {{ 1 not in (2, 3) }} {{ 1 is not eq(2) }}\n",
	opsCommand + "{{ zone | default('a') }} {{ zone or 'a' }} {{ zone.name if zone is defined else 'a' }}\n",
	opsCommand + "{{ v1.public_ssh_keys | map('upper') | join(',') | replace(' ', '') }} {{ sys_info.dist[0] }}\n",
	opsCommand + "{% with a = 1, b = 2 %}{{ a + b }}{% endwith %} {% filter upper %}a{% endfilter %} b\n",
	opsCommand + "a\n{% if v1.cloud_name == 'aws' %}\n- echo {{ ds.meta_data.placement.zone }}\n{% endif %}\n",
	opsCommand + "a\n{% if ds.meta_data.zone is defined %}\n- echo {{ ds.meta_data.zone }}\n{% endif %}\n",
	opsCommand + "a\n{% if 'zone' in ds.meta_data %}\n- echo {{ ds.meta_data.zone }}\n{% endif %}\n",
	opsCommand + "a\n{% set z = ds.meta_data.zone %}\n{% if z %}\n- echo {{ z }} {{ ds.meta_data.zone }}\n{% endif %}\n",
	opsCommand + "a\n{% for k, v in ds.meta_data.lpmos.labels.items() if v %}\n- echo {{ loop.index }} {{ k }}={{ v }}\n{% else %}\n- b\n{% endfor %}\n",
	opsCommand + "a\n  {%- if distro +%}\n- b\n  {%- endif +%}\n- c\n",
	opsTemplate + "{% if distro == 'a' %}\npackages: [a]\n{% elif distro == 'b' %}\npackages: [b]\n{% else %}\npackages: [c]\n{% endif %}\n",
	opsTemplate + "{% if distro %}\nruncmd:\n{% endif %}\n{% if not distro %}\nbootcmd:\n{% endif %}\n- a\n",
	opsTemplate + "packages: {% if distro %}[a]{% else %}[b]{% endif %}\n\nlocale: C\n",
	opsTemplate + "packages: [{% for a in range(2) %}{% if not loop.first %},{% endif %}\"p{{ a }}\"{% endfor %}]\n",
	opsTemplate + "packages: [{% for a in range(2) %}\"p{{ a }}\"{{ ',' if not loop.last }}{% endfor %}]\n",
	opsTemplate + "{% set all = [] %}{% do all.append('a: b') %}\nruncmd: {{ all | tojson }}\n",
	opsTemplate + "{% set ns = namespace(n=0) %}{% set ns.n = 1 %}{% set a, b = 1, 2 %}\nlocale: a{{ ns.n }}{{ b }}\n",
	opsTemplate + "{% macro file(name, text='a') %}\n- path: /{{ name }}\n  content: {{ text }}\n{% endmacro %}\nwrite_files:\n{{ file('a') }}\n- path: /b\n",
	opsTemplate + "{% macro run() %}\nruncmd: [{{ caller(1) }}]\n{% endmacro %}\n{% call(n) run() %}a{{ n }}{% endcall %}\nlocale: C\n",
	opsTemplate + "{% set text | trim %}\na: b: c\n{% endset %}\nwrite_files:\n- path: /a\n  permissions: 0644\n  content: |\n{{ text | indent(4, true) }}\n",
	opsTemplate + "{# {{.a}} {% if #}\n{% block a %}\nruncmd: [[sleep, 5], 'a: b', null]\n{% endblock a %}\n",
	opsTemplate + "locale: {% if distro %}a{% endif +%}\ntimezone: UTC\n",
	opsTemplate + "ssh_authorized_keys:\n{% for key in v1.public_ssh_keys %}\n  - {{ key }}\n{% endfor %}\n",
	"## template: jinja\n{% if distro %}\n" + opsConfig + "{% else %}\n#!/bin/sh\n{% endif %}\n",
	"## template: jinja\n{# about #}\n\n{%- set a = 1 -%}\n" + opsConfig,
	strings.ReplaceAll(opsCommand+"a\n{% if distro %}\n- b\n{% endif %}\n", "\n", "\r\n"),
}

func gzipped(text string) string {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, _ = w.Write([]byte(text))
	_ = w.Close()
	return packed.String()
}

func inMessage(mimeType, text string) string {
	return "MIME-Version: 1.0\nContent-Type: multipart/mixed; boundary=b\n\n--b\nContent-Type: " + mimeType +
		"\nContent-Transfer-Encoding: base64\n\n" + base64.StdEncoding.EncodeToString([]byte(text)) + "\n--b--\n"
}

func inArchive(mimeType, text string) string {
	return "#cloud-config-archive\n- type: " + mimeType + "\n  content: " + strconv.Quote(text) + "\n"
}

// useCases has each document alone and in every container.
func useCases() []useCase {
	documents := slices.Clone(badDocuments)
	for _, text := range validTemplates {
		documents = append(documents, useCase{text: text, login: true})
	}
	all := slices.Clone(containerCases)
	for _, c := range documents {
		typed := inMessage(headerTypes[known(c.text)], c.text)
		for _, text := range []string{
			c.text, gzipped(c.text), typed, inArchive("", c.text),
			inMessage("application/x-gzip", gzipped(c.text)), inMessage(typePlain, inArchive("", c.text)),
			"MIME-Version: 1.0\nContent-Type: multipart/mixed; boundary=outer\n\n--outer\n" + typed + "--outer--\n",
		} {
			all = append(all, useCase{text, c.warning, c.login, c.lost})
		}
	}
	return all
}

func TestDiscardedUserDataGetsAWarningAndGivesNoLogin(t *testing.T) {
	t.Parallel()
	for _, c := range useCases() {
		warnings, err := CheckUserData(c.text)
		var texts []string
		for _, w := range warnings {
			texts = append(texts, w.Text)
		}
		expect(t, strconv.Quote(c.text), "", c.warning, texts, err)
		names, _ := Users(c.text, false)
		if MayGiveLogin(c.text) != c.login || slices.Contains(names, "ops") != c.login {
			t.Errorf("%q: login %v with users %q, want %v", c.text, MayGiveLogin(c.text), names, c.login)
		}
	}
}

// Text that is called discarded blocks an install, so none that cloud-init uses in full may be.
func TestOnlyWhatIsCertainlyLostCountsAsDiscarded(t *testing.T) {
	t.Parallel()
	for _, c := range useCases() {
		got := OverridesOf(c.text).Discarded(true)
		isPartlyUsed := slices.Contains([]string{"unknown key", "has no name", "ignores a templated #cloud-boothook"}, c.warning)
		switch {
		case c.warning == "" && got != "":
			t.Errorf("%q: got %q, want nothing discarded", c.text, got)
		case c.warning != "" && !c.login && !isPartlyUsed && got == "":
			t.Errorf("%q: got nothing discarded, want %q", c.text, c.warning)
		}
	}
	inOneBranch := opsTemplate + "{% if distro == 'a' %}\nruncmd: reboot\n{% else %}\nruncmd: [reboot]\n{% endif %}\n"
	for _, text := range []string{inOneBranch, opsConfig + "of_a_newer_version: 1\n", "\n" + opsConfig} {
		if got := OverridesOf(text).Discarded(true); got != "" {
			t.Errorf("%q: got %q, want only a warning", text, got)
		}
	}
}

func TestDeepTemplatesAreNotChecked(t *testing.T) {
	t.Parallel()
	for start, repeated := range map[string]string{"": "{% if a %}", "{{": "(", "{{ a": "|d(a", "{% set ": "("} {
		warnings, err := CheckUserData(opsTemplate + start + strings.Repeat(repeated, 1000))
		if err != nil || !strings.Contains(fmt.Sprint(warnings), notChecked) {
			t.Errorf("%s: %v, %v", repeated, warnings, err)
		}
	}
}

func FuzzTemplate(f *testing.F) {
	for _, c := range slices.Concat(badDocuments, containerCases) {
		f.Add(c.text)
	}
	for _, text := range validTemplates {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		warnings, _ := CheckUserData(text)
		if len(warnings) > mostWarnings+1 {
			t.Errorf("%d warnings", len(warnings))
		}
	})
}
