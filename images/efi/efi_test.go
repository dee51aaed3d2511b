package efi

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/binary"
	"errors"
	"math/big"
	"slices"
	"testing"
)

// program is the shortest file that firmware would take for one of its programs, with
// signatures at its end.
func program(machine uint16, signatures ...[]byte) []byte {
	b := make([]byte, 0x200)
	copy(b, "MZ")
	b[0x3c] = 0x40
	copy(b[0x40:], "PE\x00\x00")
	put := binary.LittleEndian.PutUint16
	put(b[0x44:], machine)
	put(b[0x54:], 112+16*8) // bytes of the optional header
	const header = 0x58
	put(b[header:], 0x20b)                                 // PE32+
	put(b[header+68:], 10)                                 // an EFI application
	binary.LittleEndian.PutUint32(b[header+108:], 16)      // directories
	binary.LittleEndian.PutUint32(b[header+112+4*8:], 512) // where the certificates are
	for _, s := range signatures {
		entry := binary.LittleEndian.AppendUint32(nil, uint32(8+len(s)))
		entry = append(append(entry, 0, 2, 2, 0), s...)
		b = append(b, append(entry, make([]byte, -len(entry)&7)...)...)
	}
	binary.LittleEndian.PutUint32(b[header+112+4*8+4:], uint32(len(b)-512))
	return b
}

// signature is a PKCS #7 SignedData whose signer has a certificate in it, or not.
func signature(t testing.TB, subject, issuer string, with bool) []byte {
	t.Helper()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	of := func(name string) *x509.Certificate {
		return &x509.Certificate{SerialNumber: big.NewInt(7), Subject: pkix.Name{CommonName: name}}
	}
	cert, err := x509.CreateCertificate(rand.Reader, of(subject), of(issuer), &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	raw := func(v any) asn1.RawValue {
		b, err := asn1.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		return asn1.RawValue{FullBytes: b}
	}
	type signer struct {
		Version     int
		Certificate struct {
			Issuer asn1.RawValue
			Serial *big.Int
		}
		Digest pkix.AlgorithmIdentifier
	}
	one := signer{Version: 1, Digest: pkix.AlgorithmIdentifier{Algorithm: asn1.ObjectIdentifier{1, 2}}}
	one.Certificate.Issuer, one.Certificate.Serial = raw(pkix.Name{CommonName: issuer}.ToRDNSequence()), big.NewInt(7)
	empty := asn1.RawValue{Tag: asn1.TagSet, IsCompound: true}
	signed := []any{1, empty, asn1.RawValue{Tag: asn1.TagSequence, IsCompound: true}}
	if with {
		signed = append(signed, asn1.RawValue{Class: asn1.ClassContextSpecific, Tag: 0, IsCompound: true, Bytes: cert})
	}
	signed = append(signed, asn1.RawValue{Tag: asn1.TagSet, IsCompound: true, Bytes: raw(one).FullBytes})
	var fields []byte
	for _, f := range signed {
		fields = append(fields, raw(f).FullBytes...)
	}
	content := raw(asn1.RawValue{Tag: asn1.TagSequence, IsCompound: true, Bytes: fields}).FullBytes
	return raw(struct {
		Type    asn1.ObjectIdentifier
		Content asn1.RawValue
	}{asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 7, 2}, asn1.RawValue{Class: asn1.ClassContextSpecific, Tag: 0, IsCompound: true, Bytes: content}}).FullBytes
}

func TestWhoHasSignedAProgram(t *testing.T) {
	t.Parallel()
	debian := signature(t, "Debian Signer - linux", "Debian CA", true)
	for _, c := range []struct {
		name string
		file []byte
		want Program
		fail error
	}{
		{"nobody", program(0x8664), Program{Arch: "amd64"}, nil},
		{"one, for arm64", program(0xaa64, debian), Program{"arm64", []string{"Debian Signer - linux", "Debian CA"}}, nil},
		{"two, of whom one is known by its issuer alone", program(0x8664, debian, signature(t, "x", "Acme\x1b[2J CA", false)),
			Program{"amd64", []string{"Debian Signer - linux", "Debian CA", "Acme?[2J CA"}}, nil},
		{"no program", []byte("#!ipxe\nshell\n"), Program{}, ErrNotEFI},
		{"for a processor without a name here", program(0x14c), Program{}, nil},
	} {
		got, err := Read(bytes.NewReader(c.file), int64(len(c.file)))
		if !errors.Is(err, c.fail) || got.Arch != c.want.Arch || !slices.Equal(got.SignedBy, c.want.SignedBy) {
			t.Errorf("%s: %+v (%v), want %+v", c.name, got, err, c.want)
		}
	}
	whole := program(0x8664, debian)
	if got, err := Read(bytes.NewReader(whole[:len(whole)-9]), int64(len(whole)-9)); err == nil {
		t.Errorf("one that is cut off is %+v", got)
	}
}

// A file may claim more symbols than fit in memory.
func TestOnlyHeadersAndSignaturesAreRead(t *testing.T) {
	t.Parallel()
	b := program(0x8664, signature(t, "a", "b", true))
	binary.LittleEndian.PutUint32(b[0x4c:], uint32(len(b))) // where its symbols begin
	binary.LittleEndian.PutUint32(b[0x50:], 1<<20)
	r := &counted{Reader: bytes.NewReader(append(b, make([]byte, 32<<20)...))}
	if got, err := Read(r, r.Size()); err != nil || len(got.SignedBy) != 2 || r.n > 1<<20 {
		t.Errorf("%+v (%v) after reading %d bytes", got, err, r.n)
	}
}

type counted struct {
	*bytes.Reader
	n int
}

func (c *counted) ReadAt(b []byte, at int64) (int, error) {
	c.n += len(b)
	return c.Reader.ReadAt(b, at)
}

func FuzzRead(f *testing.F) {
	f.Add(program(0x8664))
	f.Add(program(0xaa64, signature(f, "a", "b", true)))
	f.Fuzz(func(t *testing.T, b []byte) {
		p, err := Read(bytes.NewReader(b), int64(len(b)))
		if err != nil && p.SignedBy != nil {
			t.Errorf("signed by %q, and %v", p.SignedBy, err)
		}
		for _, name := range p.SignedBy {
			if len(name) > 100 || len(p.SignedBy) > maxNames {
				t.Errorf("%q", p.SignedBy)
			}
		}
	})
}
