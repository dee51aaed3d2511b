package main

import (
	"bytes"
	"path/filepath"
	"testing"

	"github.com/lpmos/lpmos/images/bootimage/builder"
	"github.com/lpmos/lpmos/images/debian"
)

func TestMissingAgentIsNamed(t *testing.T) {
	err := run(t.Context(), debian.Cache{}, builder.Additions{}, filepath.Join(t.TempDir(), "nothing"), "", t.TempDir())
	if err == nil || !bytes.Contains([]byte(err.Error()), []byte("make agent")) {
		t.Errorf("got %v", err)
	}
}
