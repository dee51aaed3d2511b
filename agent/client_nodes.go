package agent

import (
	"strings"
	"sync"

	"github.com/lpmos/lpmos/agent/wire"
)

// nodes lists the nodes that an agent may use, and the current one. The agent switches only when
// it must, because the next node may not yet know what the last one was told. It is safe for
// concurrent use.
type nodes struct {
	mu   sync.Mutex
	list []string // base URLs, own first
	at   int
	gone map[string]bool // not responding
}

func newNodes(list []string) *nodes { return &nodes{list: list, gone: map[string]bool{}} }

// now is the node in use.
func (n *nodes) now() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.list[n.at]
}

func (n *nodes) count() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.list)
}

// heard notes that a node has answered.
func (n *nodes) heard(base string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.gone, base)
}

// silent leaves a node that does not answer.
func (n *nodes) silent(base string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.gone[base] = true
	n.leave(base)
}

// turn leaves a node that answers but cannot help.
func (n *nodes) turn(base string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.leave(base)
}

// leave switches to the next responsive node, or simply to the next if there is none. It does
// nothing if another goroutine has already switched.
func (n *nodes) leave(base string) {
	if n.list[n.at] != base {
		return
	}
	for i := 1; i < len(n.list); i++ {
		if next := (n.at + i) % len(n.list); !n.gone[n.list[next]] {
			n.at = next
			return
		}
	}
	n.at = (n.at + 1) % len(n.list)
}

// learn merges the list of nodes that a node sent. The current node stays, and so do earlier ones
// if there is room: a node that is down now may end up being the only one left.
func (n *nodes) learn(told []string) {
	if len(told) == 0 {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if list := wire.Nodes([]string{n.list[n.at]}, told, n.list); len(list) > 0 {
		n.list, n.at = list, 0
	}
}

// away reports whether the URL belongs to an unresponsive node that the agent has left.
func (n *nodes) away(where string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	base := below(where, n.list)
	return base != "" && n.gone[base] && n.list[n.at] != base
}

// of returns the node that a URL belongs to, or "".
func (n *nodes) of(where string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return below(where, n.list)
}

// below finds the base URL that the URL is below, with TLS or without: a node
// answers to both on one port.
func below(where string, bases []string) string {
	host := func(s string) string {
		scheme, s, _ := strings.Cut(s, "://")
		s, _, _ = strings.Cut(s, "/")
		if port := map[string]string{"http": ":80", "https": ":443"}[scheme]; !strings.Contains(s[strings.LastIndex(s, "]")+1:], ":") {
			s += port
		}
		return s
	}
	for _, base := range bases {
		if host(base) == host(where) {
			return base
		}
	}
	return ""
}
