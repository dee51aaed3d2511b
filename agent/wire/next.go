package wire

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"net/netip"
	"strings"
)

// MaxLanes is how many chunks an agent can fetch at once.
const MaxLanes = 8

// NextRequest asks what to fetch next and from where: POST /api/v1/agent/next.
type NextRequest struct {
	TaskID string     `json:"task_id"`
	Image  string     `json:"image"` // manifest digest
	Got    []int      `json:"got"`   // chunks verified since the last request
	Bad    []BadChunk `json:"bad,omitempty"`
	// Need is up to 64 wanted chunks, in the order that suits the agent. A node that runs no swarm names
	// itself as their source.
	Need  []int       `json:"need"`
	Swarm *SwarmState `json:"swarm,omitempty"`
}

// SwarmState is all that a node needs to know of a machine, so any node can answer any request.
//
// An agent fetches in lanes. Each lane asks, gets one chunk and its source, fetches it and asks again,
// which tells the node that the source is free. The node holds a request while no source is.
type SwarmState struct {
	Lane  int      `json:"lane"`
	Seq   uint64   `json:"seq"`            // rises with each request, because lanes overtake each other
	Has   ChunkSet `json:"has"`            // what neighbours can fetch here
	Wants ChunkSet `json:"wants"`          // missing, and in no lane
	Port  uint16   `json:"port,omitempty"` // where it serves, at the address that the request comes from; 0: nowhere
	Key   string   `json:"key"`            // for tickets; new in each attempt to install
	// Repacked is the part of Has that would not be sent in the node's bytes, because it is read from this disk or
	// was from another. It matches no Pieces, so a receiver can pass it on only when it is whole.
	Repacked ChunkSet `json:"repacked,omitempty"`
	// Closing says that the lane only reports, and takes no chunk.
	Closing bool `json:"closing,omitempty"`
	// Done says that the install has ended, and asks whether to stay for others.
	Done bool `json:"done,omitempty"`
	// Run is how many chunks the lane takes from one answer, at most. Agents that send none take one.
	Run int `json:"run,omitempty"`
	// TookUS is the microseconds from the lane's last answer to this request, if that answer had chunks. The
	// node's own clock would include the time that the request waited for a core.
	TookUS int64 `json:"took_us,omitempty"`
}

// BadChunk is a source that failed or served wrong bytes.
type BadChunk struct {
	Index  int    `json:"index"`
	URL    string `json:"url"`
	Reason string `json:"reason"`
	Wrong  bool   `json:"wrong,omitempty"` // the bytes arrived, but are not the chunk
	Gone   bool   `json:"gone,omitempty"`  // the source answered that it does not have the chunk
}

// NextResponse names a source for each chunk to fetch now. It may name fewer
// than were asked for; none means ask again after RetryAfterMS.
type NextResponse struct {
	Fetch        []ChunkSource `json:"fetch"`
	RetryAfterMS int           `json:"retry_after_ms,omitempty"`
	Lanes        int           `json:"lanes,omitempty"` // the most to use from now on; 0: MaxLanes
	Queue        int           `json:"queue,omitempty"` // the machine's place, if none of its lanes has a source
	Stay         bool          `json:"stay,omitempty"`  // after Done: others still need this machine, so ask again
	Run          Run           `json:"run,omitzero"`    // what follows the only chunk of Fetch
}

// ChunkSource is where a chunk can be fetched: a GET answered with one gzip member
// that inflates to the chunk's raw bytes.
type ChunkSource struct {
	Index    int    `json:"index"`
	URL      string `json:"url"`
	WithinMS int    `json:"within_ms,omitempty"` // give up after this long, since another source will be faster
	// With one of these the node vouches that a member inflates to the chunk: Pieces for a chunk from the node,
	// or the sum of those that the neighbour will send. The machine serves what matches them at once, and
	// writes a member that matches them all without hashing the chunk.
	Pieces    Pieces `json:"pieces,omitempty"`
	PiecesSum []byte `json:"pieces_sum,omitempty"`
}

const (
	ticketQuery = "?ticket="
	ticketBytes = 16
)

// Ticket lets the machine at one address fetch one chunk from the machine with this key. Only nodes
// learn the key, so a machine serves nobody whom its cluster has not sent.
func Ticket(key, chunk string, to netip.Addr) string {
	return hex.EncodeToString(Tickets(key, []string{chunk}, to))
}

// Tickets returns the bytes of several tickets, one after another.
func Tickets(key string, chunks []string, to netip.Addr) []byte {
	mac, receiver := hmac.New(sha256.New, []byte(key)), " "+to.Unmap().WithZone("").String()
	var text []byte
	tickets := make([]byte, 0, len(chunks)*ticketBytes+sha256.Size)
	for _, chunk := range chunks {
		text = append(append(text[:0], chunk...), receiver...)
		mac.Reset()
		mac.Write(text)
		tickets = mac.Sum(tickets)[:len(tickets)+ticketBytes]
	}
	return tickets
}

// NeighbourURL is where a machine serves a chunk.
func NeighbourURL(at netip.AddrPort, chunk, ticket string) string {
	return "http://" + at.String() + "/chunk/" + chunk + ticketQuery + ticket
}

// NeighbourOf returns the machine that a chunk's URL points to. ok is false for a node's URL.
func NeighbourOf(url string) (at netip.AddrPort, ok bool) {
	host, path, _ := strings.Cut(strings.TrimPrefix(url, "http://"), "/")
	at, err := netip.ParseAddrPort(host)
	return at, err == nil && strings.Contains(path, ticketQuery)
}
