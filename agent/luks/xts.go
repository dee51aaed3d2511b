package luks

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/subtle"
	"encoding/binary"
)

// keyBytes is the size of a key for XTS: two keys for AES-256.
const keyBytes = 64

// xts is the cipher that dm-crypt calls aes-xts-plain64 (IEEE 1619), for whole sectors only.
type xts struct {
	data, tweak cipher.Block
	sector      int
}

func newXTS(key []byte, sector int) xts {
	return xts{data: newAES(key[:keyBytes/2]), tweak: newAES(key[keyBytes/2:]), sector: sector}
}

func newAES(key []byte) cipher.Block {
	block, err := aes.NewCipher(key)
	if err != nil {
		panic("luks: " + err.Error()) // only the key's length can be wrong
	}
	return block
}

func (x xts) encrypt(p []byte, off int64) { x.apply(x.data.Encrypt, p, off) }

func (x xts) decrypt(p []byte, off int64) { x.apply(x.data.Decrypt, p, off) }

// apply works in place on the sectors that begin at byte off of the volume's data.
func (x xts) apply(crypt func(dst, src []byte), p []byte, off int64) {
	masks := make([]byte, x.sector)
	for done := 0; done < len(p); done += x.sector {
		sector := p[done : done+x.sector]
		x.fillMasks(masks, off+int64(done))
		subtle.XORBytes(sector, sector, masks)
		for i := 0; i < len(sector); i += aes.BlockSize {
			block := sector[i : i+aes.BlockSize]
			crypt(block, block)
		}
		subtle.XORBytes(sector, sector, masks)
	}
}

// fillMasks computes the tweak of each block of a sector. LUKS2 counts the IV in units of 512 bytes for any sector size.
func (x xts) fillMasks(masks []byte, off int64) {
	const reduction = 0x87 // x^128 = x^7 + x^2 + x + 1
	le := binary.LittleEndian
	le.PutUint64(masks, uint64(off/512))
	le.PutUint64(masks[8:], 0)
	x.tweak.Encrypt(masks, masks)
	low, high := le.Uint64(masks), le.Uint64(masks[8:])
	for i := aes.BlockSize; i < len(masks); i += aes.BlockSize {
		carry := high >> 63
		high = high<<1 | low>>63
		low = low<<1 ^ carry*reduction
		le.PutUint64(masks[i:], low)
		le.PutUint64(masks[i+8:], high)
	}
}
