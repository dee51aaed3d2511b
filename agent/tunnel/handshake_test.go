package tunnel

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// recordHandshake connects, and returns all that the relay has sent.
func recordHandshake(t *testing.T, conn net.Conn, secret string) ([]byte, error) {
	var sent bytes.Buffer
	_, err := Connect(t.Context(), gate{conn, io.MultiWriter(conn, &sent), conn}, secret)
	synctest.Wait()
	_ = conn.Close()
	return sent.Bytes(), err
}

func TestStrangersGetNoByte(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, port := listen(t)
		replay, err := recordHandshake(t, port.dial(t, path{}), secret)
		check(t, err)
		wrong, err := recordHandshake(t, port.dial(t, path{}), "another secret")
		if !errors.Is(err, ErrRejected) {
			t.Errorf("with another secret: %v", err)
		}
		startRelay(t, port.dial(t, path{}))
		synctest.Wait()
		stream := ask(t, l, askEcho)
		for name, input := range map[string][]byte{
			"silence": nil, "ssh": []byte("SSH-2.0-OpenSSH_9.2\r\n"), "http": []byte("GET / HTTP/1.0\r\n\r\n"),
			"a replay": replay, "another secret": wrong,
		} {
			for _, over := range []path{{}, {kbit: 1}} {
				conn, began := port.dial(t, over), time.Now()
				for i := range input {
					_, _ = conn.Write(input[i : i+1])
				}
				if got, _ := io.ReadAll(conn); len(got) > 0 || time.Since(began) > handshakeTime {
					t.Errorf("%s got %q, and was closed after %s", name, got, time.Since(began))
				}
			}
		}
		checkEcho(t, stream, 10)
	})
}

func TestATrickleDoesNotProlongTheHandshake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, port := listen(t)
		conn, began := port.dial(t, path{}), time.Now()
		_, err := conn.Write([]byte{22, 3, 1, 4, 0}) // a TLS record of 1 KiB follows
		for err == nil {
			time.Sleep(time.Second)
			_, err = conn.Write([]byte{1})
		}
		if took := time.Since(began); took > handshakeTime+time.Second {
			t.Errorf("closed after %s", took)
		}
	})
}

func TestManyStrangersDoNotDisplaceTheRelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, port := listen(t)
		relay, first, began := port.dial(t, path{from: 1}), port.dial(t, path{from: 2}), time.Now()
		for range maxStrangers + 10 {
			port.dial(t, path{from: 2})
		}
		_, _ = io.ReadAll(first)
		for _, conn := range []net.Conn{relay, port.dial(t, path{from: 2})} {
			startRelay(t, conn)
			synctest.Wait()
			checkEcho(t, ask(t, l, askEcho), 10)
		}
		if took := time.Since(began); took > 0 {
			t.Errorf("it took %s", took)
		}
	})
}

func TestATokenWithoutTheKeyReplacesNoRelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, port := listen(t)
		startRelay(t, port.dial(t, path{}))
		stream := ask(t, l, askEcho)
		config, err := tlsConfig(secret, "stranger", roleAgent)
		check(t, err)
		config.ServerName = tokenFor(secret, "intercepted")
		if n, err := tls.Client(port.dial(t, path{}), config).Read(make([]byte, 1)); err == nil {
			t.Errorf("it read %d bytes", n)
		}
		checkEcho(t, stream, 10)
	})
}

func TestTheRelaySaysWhoHasAnswered(t *testing.T) {
	impostor, err := tlsConfig(secret, "stranger", roleRelay)
	check(t, err)
	for want, serve := range map[error]func(net.Conn){
		ErrSSH:      func(conn net.Conn) { _, _ = io.WriteString(conn, "SSH-2.0-OpenSSH_9.2\r\n") },
		ErrRejected: func(conn net.Conn) { _ = conn.Close() },
		errWrongKey: func(conn net.Conn) { _ = tls.Server(conn, impostor).Handshake() },
	} {
		synctest.Test(t, func(t *testing.T) {
			port := &memoryPort{conns: make(chan net.Conn)}
			go func() { serve(<-port.conns) }()
			if _, err := Connect(t.Context(), port.dial(t, path{}), secret); !errors.Is(err, want) {
				t.Errorf("got %v, want %v", err, want)
			}
		})
	}
}
