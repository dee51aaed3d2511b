package wire

import (
	"slices"
	"testing"
)

func TestEncryptedPartitions(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	header := func(number int, at uint64) Partition {
		return Partition{Number: number, StartBytes: at * mib, SizeBytes: HeaderBytes, Label: HeaderLabel}
	}
	data := func(number int, at uint64) Partition {
		return Partition{Number: number, StartBytes: at * mib, SizeBytes: 8 * mib}
	}
	short := header(128, 12)
	short.SizeBytes = mib
	for name, c := range map[string]struct {
		all     []Partition
		want    []int
		invalid bool
	}{
		"plain":               {all: []Partition{data(1, 4)}},
		"in the disk's order": {all: []Partition{data(1, 4), data(2, 28), data(3, 16), header(127, 24), header(128, 12)}, want: []int{3, 2}},
		"nothing follows":     {all: []Partition{data(1, 20), header(128, 12)}, invalid: true},
		"two in a row":        {all: []Partition{data(1, 20), header(127, 12), header(128, 16)}, invalid: true},
		"too small":           {all: []Partition{data(1, 16), short}, invalid: true},
	} {
		got, err := EncryptedPartitions(c.all)
		if !slices.Equal(got, c.want) || (err != nil) != c.invalid {
			t.Errorf("%s: %v, %v", name, got, err)
		}
		if AsksForEncryption(&ImageFacts{Partitions: c.all}) == (name == "plain") {
			t.Errorf("%s: AsksForEncryption is wrong", name)
		}
	}
}
