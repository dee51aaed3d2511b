package api_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// order is the body of POST /tasks with these members beside an image.
func order(t *testing.T, members map[string]any) string {
	t.Helper()
	members["os_type"], members["os_version"] = "debian", "12"
	b, err := json.Marshal(members)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// Text pasted from Windows is cleaned up.
func TestPastedTextIsTidied(t *testing.T) {
	t.Parallel()
	_, s := newGallery(t)
	for i, mac := range []string{"52-54-00-AA-07-01", "5254.00aa.0702", "525400AA0703", " 52:54:00:aa:07:04 "} {
		made := answer(t, s, "POST", "/api/v1/tasks", order(t, map[string]any{
			"target_mac":     mac,
			"user_data":      "\ufeff#cloud-config\r\nhostname: web-1\r\n",
			"network_config": map[string]any{"config": "version: 2\r\n", "ssh_keys": []string{"\ufeff" + teamKey + " a@b\r\n# two\r\n" + teamKey + " c@d", ""}},
		}), 201)
		if want := fmt.Sprintf("52:54:00:aa:07:%02d", i+1); made["target_mac"] != want {
			t.Errorf("%q became %v", mac, made["target_mac"])
		}
		network := made["network_config"].(map[string]any)
		if made["user_data"] != "#cloud-config\nhostname: web-1\n" || network["config"] != "version: 2\n" ||
			fmt.Sprint(network["ssh_keys"]) != "["+teamKey+" a@b "+teamKey+" c@d]" {
			t.Errorf("it became %q and %q", made["user_data"], network)
		}
	}
}

// Input the installed system could not use is refused, with its location, before a task exists.
func TestWhatTheSystemCannotUseIsRefused(t *testing.T) {
	t.Parallel()
	_, s := newGallery(t)
	for _, c := range []struct {
		members  map[string]any
		location string
		says     string
	}{
		{map[string]any{"user_data": "#cloud-config\na: [b\n"}, "body.user_data", "user data, line 2, column "},
		{map[string]any{"user_data": "hostname: web-1\n"}, "body.user_data", "the first line must be exactly #cloud-config"},
		{map[string]any{"user_data": "\x1f\ufffd\b"}, "body.user_data", "user data is compressed with gzip"},
		{map[string]any{"network_config": map[string]any{"config": "version: 2\nethernets: [a: {}]\n"}}, "body.network_config.config", "network configuration, line 2, column "},
		{map[string]any{"disk_layout": map[string]any{"disk": "ssd <many"}}, "body.disk_layout.disk", "many"},
		{map[string]any{"target_mac": "52:54:00:12:34:6O"}, "body.target_mac", "character 17 is the letter O, not a zero"},
	} {
		if c.members["target_mac"] == nil {
			c.members["target_mac"] = "52:54:00:aa:08:01" // not seen yet
		}
		for _, path := range []string{"/api/v1/tasks", "/api/v1/plan"} {
			got := answer(t, s, "POST", path, order(t, c.members), 400)
			field := got["errors"].([]any)[0].(map[string]any)
			if field["location"] != c.location || !strings.Contains(field["message"].(string), c.says) {
				t.Errorf("%v: %v", c.members, field)
			}
		}
	}
}

func TestWhatItMayIgnoreIsWarnedOf(t *testing.T) {
	t.Parallel()
	_, s := newGallery(t)
	body := order(t, map[string]any{"target_mac": "52:54:00:aa:09:01", "user_data": "#cloud-config\nrun_cmd: [a]\nfinal_message: sch\ufffdn\npassword: x\n"})
	const want = `[user data, line 2: unknown key "run_cmd", which cloud-init ignores: did you mean runcmd? user data, line 3: a character is corrupted because the file was not saved as UTF-8]`
	for path, code := range map[string]int{"/api/v1/plan": 200, "/api/v1/tasks": 201} {
		if got := fmt.Sprint(answer(t, s, "POST", path, body, code)["warnings"]); got != want {
			t.Errorf("%s: %s", path, got)
		}
	}
}
