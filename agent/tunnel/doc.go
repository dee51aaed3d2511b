// Package tunnel connects an agent to a node that it has no route to. The agent listens on the port that sshd used
// (Listen). The CLI connects to it (Connect), and relays every stream that the agent opens to the node (Relay.Serve).
// Before the kexec, the boot image goes through the SSH session itself (SendFile).
//
// There is one TLS 1.3 connection, so a jump host is logged in to once. Both ends prove a secret that was handed over
// through SSH (handshake.go). Streams carry what a TCP connection to the node's boot port would: requests in the
// agent's own TLS, which the relay cannot read, and image chunks without it, so that these are encrypted only once.
//
// Streams end with their connection. The agent repeats its requests anyway, so nothing is resumed here.
//
// HTTP/2 would multiplex too, but the agent is built without it, and its fixed windows either waste a fast link or
// queue many seconds of image data on a slow one (window.go).
//
// The CLI imports this package, so it has to compile for macOS and Windows.
package tunnel
