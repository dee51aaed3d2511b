package site

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func directoryOf(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestAKeyWithoutAValueIsRefused(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"machines:\n":                           "1:1: machines has no value; use machines: []",
		`{"machines": null}`:                    "machines has no value",
		"x-a: &a\nwebhooks: *a":                 "2:1: webhooks has no value",
		"policy:\n  # approval_cap: 1":          "use policy: {}",
		"policy:\n  approval_cap:":              "2:3: approval_cap has no value",
		"machines: [{name: a, protected}]":      "protected has no value",
		"presets:\n- name: a\n  user_data: |\n": "3:3: user_data has no value",
	} {
		if _, err := parse(text); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
	if _, err := parse(`{policy: {}, presets: [], machines: [{name: a, note: "", disk: null}]}`); err != nil {
		t.Errorf("what says that it is empty: %v", err)
	}
}

func TestEncryptedTextsAreRefused(t *testing.T) {
	t.Parallel()
	const sops = "ENC[AES256_GCM,data:AA==,type:str]"
	for text, tool := range map[string]string{
		"\uFEFF$ANSIBLE_VAULT;1.2;AES256;prod\r\n3132\r\n": "Ansible Vault",
		"pw: !vault |\n  $ANSIBLE_VAULT;1.1;AES256\n  31":  "Ansible Vault",
		"age-encryption.org/v1\n-> X25519 a\n--- b\n\xff":  "age",
		"\n-----BEGIN AGE ENCRYPTED FILE-----\nYWdl":       "age",
		"-----BEGIN PGP MESSAGE-----\n\nhQ":                "PGP",
		"\x85\x01\x0c\x03abc":                              "PGP",
		"\x8c\x0d\x04\x09abc":                              "PGP",
		"\x00GITCRYPT\x00abc":                              "git-crypt",
		"#cloud-config\npw: " + sops + "\nsops:\n  mac: x": "sops",
		`{"data": "` + sops + `", "sops": {}}`:             "sops",
		"PW=" + sops + "\nsops_mac=x":                      "sops",
		"U2FsdGVkX1+abc":                                   "OpenSSL",
	} {
		want := "still encrypted with " + tool
		if _, err := parse(text); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q as a site: %v", text, err)
		}
		s, err := Read([]string{directoryOf(t, map[string]string{"secrets/x": text,
			"a.yaml": "presets: [{name: a, user_data_from: {file: secrets/x}}]\nmachines: [{name: a, bmc_password: {file: secrets/x}}]"})}, nil)
		if err != nil {
			t.Fatal(err)
		}
		mistakes := s.Resolve(nil)
		if got := fmt.Sprint(mistakes, s.StillEncrypted()); strings.Count(got, want) != 2 {
			t.Errorf("%q as a secret: %s", text, got)
		}
		carrier := "#cloud-config\nwrite_files:\n- content: |\n    " + strings.ReplaceAll(text, "\n", "\n    ")
		s.Site = Site{Presets: []Preset{{UserDataFrom: &Reference{Value: carrier}}}, Machines: []Machine{{Note: text}}}
		if got := s.StillEncrypted(); got != nil {
			t.Errorf("%q inside user data, or as a note: %v", text, got)
		}
	}
}

func TestFilesThatSeemToBeMissingFromASiteAreNamed(t *testing.T) {
	t.Parallel()
	const rack, locked = "machines:\n- name: b\n", "-----BEGIN AGE ENCRYPTED FILE-----"
	for _, c := range []struct {
		name, text string
		isGap      bool
	}{
		{"b.json", `{"x-by": "me", "machines": [{"name": "b"}]}`, true},
		{"b.yaml.txt", rack, true},
		{"racks/b", "\uFEFF" + rack, true},
		{".b.yaml", rack, true},
		{"racks/files/b.yaml", rack, true},
		{"b.yaml.age", locked, true},
		{"b.yaml", "# generated\n", true},
		{"a.yaml.age", locked, false},
		{"a.yaml~", rack, false},
		{"README.md", rack, false},
		{".old/b.yaml", rack, false},
		{"secrets/pw.age", locked, false},
		{"site.schema.json", string(Schema()), false},
		{"web.ign", `{"ignition": {"version": "3.4.0"}}`, false},
	} {
		s, err := Read([]string{directoryOf(t, map[string]string{"a.yaml": "machines: []", c.name: c.text})}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if (len(s.Gaps) > 0) != c.isGap {
			t.Errorf("with %s, the gaps are %v", c.name, s.Gaps)
		}
	}
	dir := directoryOf(t, map[string]string{"a.yaml": "machines: []"})
	if err := os.Symlink("gone", filepath.Join(dir, "racks")); err != nil {
		t.Fatal(err)
	}
	if s, err := Read([]string{dir}, nil); err != nil || len(s.Gaps) != 1 {
		t.Errorf("with a link that leads nowhere: %v, %v", s, err)
	}
}
