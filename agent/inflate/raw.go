package inflate

// Inflate fills dst from a DEFLATE stream without a header (RFC 1951), which must hold exactly len(dst) bytes.
// It ignores any bytes after the stream. After an error the contents of dst are undefined.
func (d *Decoder) Inflate(dst, stream []byte) error {
	d.in.reset(stream)
	d.out.reset(dst)
	defer func() { d.in.src, d.out.dst = nil, nil }() // an idle Decoder keeps no buffer alive
	err := d.blocks()
	if err == nil && len(d.out.dst) > 0 {
		return errShort
	}
	return err
}
