package tftp

import "testing"

// How a transfer went, as words.
func TestTransferIsTold(t *testing.T) {
	t.Parallel()
	long := Report{File: "snponly.efi", Size: 200000, Block: 1468, Window: 4, Answered: true}
	for _, c := range []struct {
		change func(*Report)
		want   string
	}{
		{func(x *Report) { x.End, x.Bytes = Sent, x.Size }, "downloaded snponly.efi over TFTP (200000 bytes)"},
		{func(x *Report) { x.End = Silent }, "stopped downloading snponly.efi over TFTP at block 1: 1468-byte blocks are not reaching the client"},
		{func(x *Report) { x.End, x.Block = Silent, 512 }, "stopped downloading snponly.efi over TFTP after 0 of 200000 bytes: the client stopped responding"},
		{func(x *Report) { x.End, x.Size = Silent, 900 }, "stopped downloading snponly.efi over TFTP after 0 of 900 bytes: the client stopped responding"},
		{func(x *Report) { x.End, x.Answered = Silent, false }, "stopped downloading snponly.efi over TFTP after 0 of 200000 bytes: the client never responded"},
		{func(x *Report) { x.End, x.Blocks, x.Bytes = Silent, 4, 5872 }, "stopped downloading snponly.efi over TFTP after 5872 of 200000 bytes: the client stopped responding"},
		{func(x *Report) { x.End, x.Code, x.Message = HungUp, 3, "disk full" }, `stopped downloading snponly.efi over TFTP after 0 of 200000 bytes: the client aborted with error 3, "disk full"`},
		{func(x *Report) { x.End, x.Code, x.Tries = HungUp, 0, 3 }, "stopped downloading snponly.efi over TFTP at block 1: 1468-byte blocks are not reaching the client"},
		{func(x *Report) { x.End, x.Blocks, x.Bytes, x.Tries = Refused, 1, 1468, 5 }, "stopped downloading snponly.efi over TFTP after 1468 of 200000 bytes: the client closed its port"},
		{func(x *Report) { x.End = Refused }, "stopped downloading snponly.efi over TFTP after 0 of 200000 bytes: the client closed its port"},
		{func(x *Report) { x.End = Stopped }, "stopped downloading snponly.efi over TFTP after 0 of 200000 bytes: this node stopped the transfer"},
		{func(x *Report) { x.End = Failed }, "stopped downloading snponly.efi over TFTP after 0 of 200000 bytes: an error occurred on this node"},
	} {
		x := long
		c.change(&x)
		if got := x.String(); got != c.want {
			t.Errorf("got  %s\nwant %s", got, c.want)
		}
	}
}
