package traffic

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestChunksYieldOnlyIfItHelps(t *testing.T) {
	t.Parallel()
	const mb, senders, ticks = 1_000_000, 24, 1000
	for _, c := range []struct {
		name                   string
		link, boots, firmware  int // megabytes a second, but for the number of boots
		leastBoot, leastChunks int
	}{
		{"a full link", 100, 1, 100, 70, 20},
		{"slow firmware", 100, 1, 2, 2, 94},
		{"stalled firmware", 100, 1, 0, 0, 100},
		{"room for both", 1000, 1, 100, 100, 95},
		{"a boot storm", 100, 216, 100, 90, 10},
	} {
		var y yielder
		var pace, boot, chunks int
		for range ticks { // connections share the link equally, and installs can take 100 MB/s
			link, wanted := c.link*mb, 100*mb
			if pace > 0 {
				wanted = min(wanted, pace*senders)
			}
			now := load{booting: true, senders: senders}
			now.boot = min(c.boots*c.firmware*mb, max(link-wanted, link*c.boots/(c.boots+senders)))
			now.chunks = min(wanted, link-now.boot)
			boot, chunks, pace = boot+now.boot, chunks+now.chunks, y.next(now)
		}
		if boot, chunks = boot/ticks/mb, chunks/ticks/mb; boot < c.leastBoot || chunks < c.leastChunks {
			t.Errorf("%s: boot files get %d MB/s and chunks %d; want at least %d and %d", c.name, boot, chunks, c.leastBoot, c.leastChunks)
		}
		if pace := y.next(load{senders: senders}); pace != 0 {
			t.Errorf("%s: chunks are held to %d after the last boot", c.name, pace)
		}
	}
}

func TestLinkMeasuresAndPacesSockets(t *testing.T) {
	t.Parallel()
	l := &Link{flows: map[socket]*flow{}} // the test takes the place of watch
	endless := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		for err := error(nil); err == nil; {
			_, err = w.Write(make([]byte, 1<<16))
		}
	})
	for _, h := range []http.Handler{l.Boot(endless), l.Chunks(endless)} {
		srv := httptest.NewUnstartedServer(h)
		srv.Config.ConnContext = ConnContext
		srv.StartTLS()
		defer srv.Close()
		resp, err := srv.Client().Get(srv.URL)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if _, err := io.CopyN(io.Discard, resp.Body, 4<<20); err != nil {
			t.Fatal(err)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := l.measure(time.Second); now.boot == 0 || now.chunks == 0 || now.senders != 1 {
		t.Errorf("measured %+v", now)
	}
	for _, pace := range []int{minPace, 0} {
		l.setPace(pace)
		for s, f := range l.flows {
			got, want := 0, pace
			if f.boot || pace == 0 {
				want = -1
			}
			s.control(func(fd int) { got, _ = unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_MAX_PACING_RATE) })
			if got != want {
				t.Errorf("boot file %t: paced at %d, want %d", f.boot, got, want)
			}
		}
	}
}
