//go:build system

package xz

import "testing"

//tier:no-qemu
func TestUnpacksWhatXzPacksAtEveryLevel(t *testing.T) { unpackWhatXzPacks(t, true) }

//tier:no-qemu
func TestEveryFlippedBitOfEveryByteIsFound(t *testing.T) { flipBits(t, true) }
