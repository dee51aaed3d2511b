package lldp

import (
	"encoding/binary"
	"errors"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/lpmos/lpmos/agent/ethtool"
)

// floodPause keeps a flood of frames from taking the processor. The kernel drops what does not fit.
const floodPause = 5 * time.Millisecond

// Listen starts listening on all NICs. That includes NICs that are still down, because many switches announce themselves
// as soon as a link comes up. If listening fails, Describe reports the error.
func Listen() *Listener {
	s := openSocket()
	l := &Listener{cards: s, ports: map[string]*port{}, close: func() {}}
	if s.err != nil {
		return l
	}
	l.close = func() { _ = s.file.Close() }
	all, _ := net.Interfaces()
	for _, card := range all {
		if len(card.HardwareAddr) == 6 {
			_ = s.join(card.Name) // Describe tries again
		}
	}
	go s.receive(l.hear)
	return l
}

// socket receives LLDP frames from all NICs.
type socket struct {
	file *os.File
	conn syscall.RawConn
	err  error // why there is neither

	mu     sync.Mutex
	joined map[int]string // names by index
}

func openSocket() *socket {
	protocol := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, etherType))
	fd, err := syscall.Socket(syscall.AF_PACKET, syscall.SOCK_RAW|syscall.SOCK_NONBLOCK|syscall.SOCK_CLOEXEC, int(protocol))
	if err != nil {
		return &socket{err: err}
	}
	s := &socket{file: os.NewFile(uintptr(fd), "lldp"), joined: map[int]string{}}
	s.conn, s.err = s.file.SyscallConn()
	return s
}

// join adds the LLDP multicast address to the NIC's filter, which would otherwise drop the frames.
func (s *socket) join(name string) error {
	if s.err != nil {
		return s.err
	}
	card, err := net.InterfaceByName(name)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.joined[card.Index] == name {
		return nil
	}
	request := make([]byte, 16) // struct packet_mreq
	binary.NativeEndian.PutUint32(request, uint32(card.Index))
	binary.NativeEndian.PutUint16(request[4:], syscall.PACKET_MR_MULTICAST)
	binary.NativeEndian.PutUint16(request[6:], uint16(len(nearestBridge)))
	copy(request[8:], nearestBridge[:])
	closed := s.conn.Control(func(fd uintptr) {
		err = syscall.SetsockoptString(int(fd), syscall.SOL_PACKET, syscall.PACKET_ADD_MEMBERSHIP, string(request))
	})
	if err := errors.Join(closed, err); err != nil {
		return err
	}
	s.joined[card.Index] = name
	return nil
}

// receive runs until the socket is closed.
func (s *socket) receive(hear func(card string, frame []byte)) {
	frame := make([]byte, 9216)
	for {
		var n int
		var from syscall.Sockaddr
		closed := s.conn.Read(func(fd uintptr) bool {
			var err error
			n, from, err = syscall.Recvfrom(int(fd), frame, 0)
			return err != syscall.EAGAIN
		})
		if closed != nil {
			return
		}
		if link, received := from.(*syscall.SockaddrLinklayer); received {
			hear(s.nameOf(link.Ifindex), frame[:n])
		}
		time.Sleep(floodPause)
	}
}

func (s *socket) nameOf(index int) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.joined[index]
}

func (*socket) plugged(card string) string {
	changes, _ := os.ReadFile("/sys/class/net/" + card + "/carrier_changes")
	return string(changes)
}

func (*socket) flag(card, name string) (bool, error) { return ethtool.Flag(card, name) }

func (*socket) setFlag(card, name string, on bool) error { return ethtool.SetFlag(card, name, on) }
