package cloudinit

import (
	"regexp"
	"strings"

	"github.com/goccy/go-yaml"
)

var publicKey = regexp.MustCompile(`(?:ssh|ecdsa|sk)-[\w@.-]+ +AAAA[\w+/=]+(?: +[^\s"',\]}>|;]+)?`)

// KeysIn returns the public keys that stand anywhere in user data.
func KeysIn(userData string) []string { return publicKey.FindAllString(userData, 100) }

// Users returns the accounts that a cloud-config names, and whether the image's default user is kept.
func Users(userData string) (names []string, keepsDefault bool) {
	var config struct {
		User  any `yaml:"user"`
		Users any `yaml:"users"`
	}
	if _, err := CheckUserData(userData); err != nil || !strings.HasPrefix(userData, "#cloud-config") {
		return nil, true
	}
	if err := yaml.Unmarshal([]byte(userData), &config); err != nil {
		return nil, true
	}
	renamed := userName(config.User)
	if renamed != "" {
		names = append(names, renamed)
	}
	keepsDefault = config.Users == nil
	entries, _ := config.Users.([]any)
	if text, ok := config.Users.(string); ok {
		for name := range strings.SplitSeq(text, ",") {
			entries = append(entries, strings.TrimSpace(name))
		}
	}
	for _, entry := range entries {
		name := userName(entry)
		if name == "default" {
			keepsDefault = true
		} else if name != "" {
			names = append(names, name)
		}
	}
	return names, keepsDefault && renamed == ""
}

func userName(entry any) string {
	if fields, ok := entry.(map[string]any); ok {
		entry = fields["name"]
	}
	name, _ := entry.(string)
	return name
}
