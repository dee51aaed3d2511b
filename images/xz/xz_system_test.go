//go:build system

package xz

import "testing"

func TestUnpacksWhatXzPacksAtEveryLevel(t *testing.T) { unpackWhatXzPacks(t, true) }

func TestEveryFlippedBitOfEveryByteIsFound(t *testing.T) { flipBits(t, true) }
