package lease

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/lpmos/lpmos/agent/plain/service"
)

func TestAWriteThatHangsIsAnAlarm(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l, clock := openBook(t, filepath.Join(t.TempDir(), "leases.db"))
		thawed, update := make(chan struct{}), l.writer.update
		l.writer.update = func(f func(*bolt.Tx) error) error {
			<-thawed
			return update(f)
		}
		wantAfter := func(d time.Duration, want string) {
			t.Helper()
			time.Sleep(d) // simulated
			if got := l.Health(); got.State != want {
				t.Errorf("got %+v, want %s", got, want)
			}
		}
		mac, addr := nth(1)
		l.put(Lease{MAC: mac, Addr: addr, Until: clock.now().Add(time.Minute)}, "", func(error) {})
		wantAfter(hungAfter/2, service.OK)
		wantAfter(hungAfter, service.Down)
		close(thawed)
		wantAfter(time.Second, service.OK)
	})
}
