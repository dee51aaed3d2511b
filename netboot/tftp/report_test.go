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
		{func(x *Report) { x.End, x.Bytes = Sent, x.Size }, "fetched snponly.efi over TFTP (200000 bytes)"},
		{func(x *Report) { x.End = Silent }, "stopped fetching snponly.efi over TFTP at block 1: a 1468-byte block does not get through"},
		{func(x *Report) { x.End, x.Block = Silent, 512 }, "stopped fetching snponly.efi over TFTP after 0 of 200000 bytes: it stopped responding"},
		{func(x *Report) { x.End, x.Size = Silent, 900 }, "stopped fetching snponly.efi over TFTP after 0 of 900 bytes: it stopped responding"},
		{func(x *Report) { x.End, x.Answered = Silent, false }, "stopped fetching snponly.efi over TFTP after 0 of 200000 bytes: it never answered"},
		{func(x *Report) { x.End, x.Blocks, x.Bytes = Silent, 4, 5872 }, "stopped fetching snponly.efi over TFTP after 5872 of 200000 bytes: it stopped responding"},
		{func(x *Report) { x.End, x.Code, x.Message = HungUp, 3, "disk full" }, `stopped fetching snponly.efi over TFTP after 0 of 200000 bytes: it aborted with error 3, "disk full"`},
		{func(x *Report) { x.End, x.Code, x.Tries = HungUp, 0, 3 }, "stopped fetching snponly.efi over TFTP at block 1: a 1468-byte block does not get through"},
		{func(x *Report) { x.End, x.Blocks, x.Bytes, x.Tries = Refused, 1, 1468, 5 }, "stopped fetching snponly.efi over TFTP after 1468 of 200000 bytes: it had closed its port"},
		{func(x *Report) { x.End = Refused }, "stopped fetching snponly.efi over TFTP after 0 of 200000 bytes: it had closed its port"},
		{func(x *Report) { x.End = Stopped }, "stopped fetching snponly.efi over TFTP after 0 of 200000 bytes: this node stopped it"},
		{func(x *Report) { x.End = Failed }, "stopped fetching snponly.efi over TFTP after 0 of 200000 bytes: this node failed"},
	} {
		x := long
		c.change(&x)
		if got := x.String(); got != c.want {
			t.Errorf("got  %s\nwant %s", got, c.want)
		}
	}
}
