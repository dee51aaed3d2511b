package consensus

import (
	"testing"

	"github.com/lpmos/lpmos/agent/plain/service"
)

func TestWhenDiskSpaceRaisesAnAlarm(t *testing.T) {
	t.Parallel()
	const mib, gib = 1 << 20, 1 << 30
	for space, want := range map[diskSpace]string{
		{}:                                   service.OK,
		{free: 60 * mib, total: 96 * mib}:    service.OK,
		{free: 1 * gib, total: 2 * gib}:      service.OK,
		{free: 5 * gib, total: 100 * gib}:    service.OK,
		{free: 50 * gib, total: 10000 * gib}: service.OK,
		{free: 200 * mib, total: 2 * gib}:    service.Warning,
		{free: 3 * gib, total: 100 * gib}:    service.Warning,
		{free: 0, total: 2 * gib}:            service.Down,

		{free: gib, total: 2 * gib, freeInodes: 10, inodes: 100_000}: service.Warning,
	} {
		if got := space.report("/data", false); got.State != want {
			t.Errorf("%+v: got %+v, want %s", space, got, want)
		}
	}
}
