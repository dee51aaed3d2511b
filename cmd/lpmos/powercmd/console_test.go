package powercmd

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"

	"github.com/coder/websocket"
	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestAConsoleTakesTheTerminalAndGivesItBack(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	must(err)
	defer keyboard.Close()
	must(unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	must(err)
	tty, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	must(err)
	defer tty.Close()
	before, err := unix.IoctlGetTermios(int(tty.Fd()), unix.TCGETS)
	must(err)

	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	typed := make(chan []byte, 1)
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if conn, err := websocket.Accept(w, r, nil); err == nil {
			keys, _ := io.ReadAll(websocket.NetConn(ctx, conn, websocket.MessageBinary))
			typed <- keys
		}
	}))
	defer node.Close()
	c, err := client.New(node.URL, nil)
	must(err)
	con, err := c.Console(ctx, types.ConsoleRequest{MachineID: "m"})
	must(err)

	go func() {
		_, _ = bufio.NewReader(keyboard).ReadString('>')
		_, _ = keyboard.WriteString("ls\r\x03\x13\x1dnot this")
	}()
	cmd := &cobra.Command{}
	cmd.SetContext(ctx)
	cmd.SetIn(tty)
	cmd.SetOut(tty)
	cmd.SetErr(tty)
	must(attachConsole(cmd, con, types.ConsoleFrame{Output: "grub>"}))
	must(ctx.Err())
	if got := string(<-typed); got != "ls\r\x03\x13" {
		t.Errorf("the machine got %q", got)
	}
	if after, err := unix.IoctlGetTermios(int(tty.Fd()), unix.TCGETS); err != nil || *after != *before {
		t.Errorf("the terminal is left as %+v (%v), and was %+v", after, err, before)
	}
}
