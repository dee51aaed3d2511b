package fleet

import "testing"

func TestNewFeaturesNameTheNodesToUpgrade(t *testing.T) {
	t.Parallel()
	s := &State{level: OldestLevel, nodes: map[string]*Node{
		"a": {ID: "a", Name: "n1", Level: Level},
		"b": {ID: "b", Name: "n2", Level: OldestLevel},
	}}
	wantError(t, s.CheckLevel(Level, "use a new feature"), "first upgrade these nodes: n2")
	s.level = Level
	if err := s.CheckLevel(Level, "use a new feature"); err != nil {
		t.Errorf("after the upgrade: %v", err)
	}
}
