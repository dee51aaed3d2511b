package fleet

import (
	"strings"
	"testing"
)

func TestNewFeaturesNameTheNodesToUpgrade(t *testing.T) {
	t.Parallel()
	s := &State{nodes: map[string]*Node{"a": {ID: "a", Name: "n1", Level: Level}, "b": {ID: "b", Name: "n2"}}}
	task := func(hostname, disk string) Body {
		return CreateTask{Spec: Spec{Settings: Settings{Disk: disk}, Hostname: hostname}}
	}
	for _, b := range []Body{task("", ""), task("web", "S3Z9NB0K"), task("not valid", ""), PutProfile{}} {
		if err := s.CheckFeatures(b); err != nil {
			t.Errorf("%+v: %v", b, err)
		}
	}
	for _, b := range []Body{task("web.example.org", ""), task("", "ssd <1TB"), task("", "largest"), PutProfile{Profile: Profile{Kind: ProfileLoader}}} {
		s.level = 0
		if err := s.CheckFeatures(b); ErrorCode(err) != Conflict || !strings.HasSuffix(err.Error(), "these nodes: n2") {
			t.Errorf("%+v: %v", b, err)
		}
		s.level = LevelRacks
		if err := s.CheckFeatures(b); err != nil {
			t.Errorf("%+v after the upgrade: %v", b, err)
		}
	}
}
