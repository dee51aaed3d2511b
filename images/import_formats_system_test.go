//go:build system

package images

import "testing"

func TestImportTakesEveryFormOfSeveralChunks(t *testing.T) { importEveryForm(t, true) }
