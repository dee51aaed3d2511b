package lldp

import "github.com/lpmos/lpmos/agent/wire"

// Frames returns the last frame that a NIC received from each sender.
func (l *Listener) Frames(card string) [][]byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	var frames [][]byte
	for _, h := range l.port(card).heard {
		frames = append(frames, []byte(h.frame))
	}
	return frames
}

// NeighbourIn returns the neighbour that a NIC would report after receiving these frames, or nil.
func NeighbourIn(frames [][]byte, card wire.NIC) *wire.Neighbour {
	l := &Listener{ports: map[string]*port{}}
	for _, frame := range frames {
		l.hear(card.Name, frame)
	}
	candidates := l.port(card.Name).candidates(card.MAC)
	if len(candidates) != 1 {
		return nil
	}
	return &candidates[0]
}
