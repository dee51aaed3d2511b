package hwraid

import (
	"slices"
	"testing"
)

func mirror(health Health, drives ...Drive) Storage {
	v := Volume{ID: "v", Health: health}
	for _, d := range drives {
		v.Drives = append(v.Drives, d.ID)
	}
	return Storage{Controllers: []Controller{{ID: "c", Volumes: []Volume{v}, Drives: drives}}}
}

var (
	first  = Drive{ID: "0", Bay: "bay 0", Serial: "S0", Health: OK}
	second = Drive{ID: "1", Bay: "bay 1", Serial: "S1", Health: OK}
	dead   = Drive{ID: "1", Health: Failed}
)

func TestABayKeepsItsSerialUntilTheDriveIsReplaced(t *testing.T) {
	t.Parallel()
	remembered := []LostDrive{{Controller: "c", ID: "1", Volume: "v", Bay: "bay 1", Serial: "S1"}}
	var previous Storage
	var lost []LostDrive
	for _, step := range []struct {
		name    string
		reading Storage
		want    []LostDrive
	}{
		{"healthy", mirror(OK, first, second), nil},
		{"dead", mirror(Degraded, first, dead), remembered},
		{"still dead", mirror(Degraded, first, dead), remembered},
		{"pulled", mirror(Degraded, first), remembered},
		{"rebuilding", mirror(Degraded, first, Drive{ID: "1", Serial: "NEW"}), nil},
		{"removed from a healthy volume", mirror(OK, first), nil},
	} {
		lost = step.reading.LostSince(previous, lost)
		previous = step.reading
		if !slices.Equal(lost, step.want) {
			t.Errorf("%s: got %+v, want %+v", step.name, lost, step.want)
		}
	}
}
