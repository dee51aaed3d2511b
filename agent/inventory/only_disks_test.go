package inventory

import (
	"reflect"
	"testing"
)

// An install compares these disks with those of the full inventory from which its plan was made.
func TestOnlyDisksFindsTheSameDisks(t *testing.T) {
	root := server(t)
	got, want := Collect(Options{Root: root, OnlyDisks: true}), Collect(Options{Root: root})
	if !reflect.DeepEqual(got.Disks, want.Disks) {
		t.Errorf("got the disks %+v, want %+v", got.Disks, want.Disks)
	}
	if got.BMC != nil || len(got.NICs) > 0 {
		t.Errorf("got the BMC %+v and the NICs %+v, want none", got.BMC, got.NICs)
	}
}
