package backup

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
)

const (
	// maxBackupHead bounds the first line, in bytes.
	maxBackupHead = 64 << 10
	// maxBackupState is many times the largest fleet. A file that unpacks to more is a decompression bomb.
	maxBackupState = 16 << 30
)

// ReadPlain reads a decrypted backup and returns its state. Only the header is parsed before the checksum is
// verified. Errors are ErrUnusable or read errors.
func ReadPlain(r io.ReadSeeker) (Info, *fleet.State, error) {
	info, length, head, err := checkBackup(r)
	if err != nil {
		return Info{}, nil, err
	}
	if _, err := r.Seek(head, io.SeekStart); err != nil {
		return Info{}, nil, fmt.Errorf("cannot read the backup: %w", err)
	}
	packed, err := zstd.NewReader(io.LimitReader(r, length-head), zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(64<<20))
	if err != nil {
		return Info{}, nil, fmt.Errorf("cannot read the backup: %w", err)
	}
	defer packed.Close()
	sum := sha256.New()
	s, err := fleet.Restore(io.TeeReader(io.LimitReader(packed, maxBackupState), sum))
	switch {
	case errors.Is(err, fleet.ErrNewerSnapshot):
		return Info{}, nil, fmt.Errorf("%w: it was %w: %w", ErrUnusable, consensus.ErrNewer, err)
	case err != nil:
		return Info{}, nil, fmt.Errorf("%w: %w", ErrUnusable, err)
	}
	said := info
	info.describe(s)
	if info != said {
		return Info{}, nil, fmt.Errorf("%w: the contents do not match the header: found log entry %d with %d machines and %d tasks, expected entry %d with %d and %d",
			ErrUnusable, info.Index, info.Machines, info.Tasks, said.Index, said.Machines, said.Tasks)
	}
	info.StateSHA256 = fmt.Sprintf("%x", sum.Sum(nil))
	return info, s, nil
}

// checkBackup verifies the checksum and the format. It returns the length without the last line, and
// the length of the first line.
func checkBackup(r io.ReadSeeker) (info Info, length, head int64, err error) {
	size, err := r.Seek(0, io.SeekEnd)
	if err == nil {
		_, err = r.Seek(0, io.SeekStart)
	}
	if err != nil {
		return info, 0, 0, fmt.Errorf("cannot read the backup: %w", err)
	}
	first, err := bufio.NewReaderSize(io.LimitReader(r, maxBackupHead), maxBackupHead).ReadSlice('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return info, 0, 0, fmt.Errorf("cannot read the backup: %w", err)
	}
	if info, err = parseHead(first); err != nil {
		return info, 0, 0, err
	}
	length = size - backupEndBytes
	if length < int64(len(first)) {
		return info, 0, 0, fmt.Errorf("%w: the file is truncated", ErrUnusable)
	}
	if _, err := r.Seek(0, io.SeekStart); err != nil {
		return info, 0, 0, fmt.Errorf("cannot read the backup: %w", err)
	}
	sum := sha256.New()
	if _, err := io.CopyN(sum, r, length); err != nil {
		return info, 0, 0, fmt.Errorf("cannot read the backup: %w", err)
	}
	end, err := io.ReadAll(r)
	if err != nil {
		return info, 0, 0, fmt.Errorf("cannot read the backup: %w", err)
	}
	if string(end) != backupEnd(length, sum.Sum(nil)) {
		if !bytes.HasPrefix(end, []byte(backupFormat+"-end ")) {
			return info, 0, 0, fmt.Errorf("%w: the end marker is missing; the file was truncated or has extra data appended", ErrUnusable)
		}
		return info, 0, 0, fmt.Errorf("%w: checksum mismatch; the file was modified, or corrupted in transit", ErrUnusable)
	}
	sum.Write(end)
	info.Bytes, info.SHA256 = size, fmt.Sprintf("%x", sum.Sum(nil))
	return info, length, int64(len(first)), nil
}

func parseHead(line []byte) (Info, error) {
	var header headerWithSecret
	info := &header.Info
	if err := json.Unmarshal(line, &header); err != nil || info.Format != backupFormat || !bytes.HasSuffix(line, []byte("\n")) {
		return Info{}, fmt.Errorf("%w: the file was not created by lpmos backup", ErrUnusable)
	}
	switch {
	case info.Version > backupVersion:
		return Info{}, fmt.Errorf("%w: it was %w (format version %d); upgrade lpmos to restore it", ErrUnusable, consensus.ErrNewer, info.Version)
	case info.Version < 1:
		return Info{}, fmt.Errorf("%w: invalid format version %d", ErrUnusable, info.Version)
	case info.Encryption != "":
		return Info{}, fmt.Errorf("%w: unsupported encryption %.40q; use a newer version of lpmos", ErrUnusable, info.Encryption)
	case info.Packing != backupPacking:
		return Info{}, fmt.Errorf("%w: unsupported compression %.40q; use a newer version of lpmos", ErrUnusable, info.Packing)
	}
	info.Bytes, info.SHA256, info.StateSHA256 = 0, "", ""
	return header.info()
}
