package lldp

import "github.com/lpmos/lpmos/agent/wire"

// Frames returns the last frame of each sender that is heard on a card.
func (l *Listener) Frames(card string) [][]byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	var frames [][]byte
	for _, h := range l.port(card).heard {
		frames = append(frames, []byte(h.frame))
	}
	return frames
}

// NeighbourIn returns the neighbour that a card has if it hears these frames, or nil.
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
