//go:build system

package images

import "testing"

//tier:no-qemu
func TestImportTakesEveryFormOfSeveralChunks(t *testing.T) { importEveryForm(t, true) }
