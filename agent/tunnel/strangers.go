package tunnel

import (
	"net"
	"slices"
	"sync"
)

const (
	maxStrangers = 256
	// maxHelloBytes is the most that is read from a peer before it has authenticated.
	maxHelloBytes = 16 << 10
)

// strangers are the connections that have not shown a token yet. A new one is never refused, since it may be the
// relay. It displaces the oldest from the address that has the most.
type strangers struct {
	mu   sync.Mutex
	list []stranger // oldest first
}

type stranger struct {
	conn net.Conn
	host string
}

func (s *strangers) add(conn net.Conn) {
	host, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
	s.mu.Lock()
	defer s.mu.Unlock()
	s.list = append(s.list, stranger{conn, host})
	if len(s.list) <= maxStrangers {
		return
	}
	counts, most := map[string]int{}, 0
	for _, other := range s.list {
		counts[other.host]++
		most = max(most, counts[other.host])
	}
	i := slices.IndexFunc(s.list, func(other stranger) bool { return counts[other.host] == most })
	_ = s.list[i].conn.Close()
	s.list = slices.Delete(s.list, i, i+1)
}

func (s *strangers) remove(conn net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.list = slices.DeleteFunc(s.list, func(other stranger) bool { return other.conn == conn })
}
