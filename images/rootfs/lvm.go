package rootfs

import (
	"io"
	"regexp"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
)

// maxVolumes is how many logical volumes are looked at, and maxSegments how many pieces each may have.
const (
	maxVolumes  = 32
	maxSegments = 256
)

// LogicalVolume is a volume of LVM.
type LogicalVolume struct {
	*io.SectionReader
	Name string // as in /dev/mapper
}

// LogicalVolumes opens the linear volumes that lie wholly on this physical volume of LVM. Thin, mirrored
// and striped ones are left out.
func LogicalVolumes(pv *io.SectionReader) ([]LogicalVolume, error) {
	id, text := disk.Open(pv, 0, pv.Size()).LVMGroup()
	top := parseLVM(text)
	if len(top.sections) == 0 {
		return nil, ErrDamaged
	}
	return linearVolumes(pv, id, top.sections[0]), nil
}

func linearVolumes(r io.ReaderAt, id string, group *lvmSection) (list []LogicalVolume) {
	pv := &lvmSection{}
	for _, s := range group.section("physical_volumes").sections {
		if strings.ReplaceAll(s.value("id", 0), "-", "") == id {
			pv = s
		}
	}
	const sector = 512
	first, extent := pv.number("pe_start", 0)*sector, group.number("extent_size", 0)*sector
	for _, lv := range group.section("logical_volumes").sections {
		var pieces joined
		size := int64(0)
		for _, s := range lv.sections {
			linear := s.value("type", 0) == "striped" && s.number("stripe_count", 0) == 1
			if !linear || s.value("stripes", 0) != pv.name || s.number("start_extent", 0)*extent != size {
				break
			}
			length := s.number("extent_count", 0) * extent
			pieces = append(pieces, io.NewSectionReader(r, first+s.number("stripes", 1)*extent, length))
			size += length
		}
		whole := len(pieces) == len(lv.sections) && len(pieces) <= maxSegments
		if whole && size > 0 && len(list) < maxVolumes {
			name := strings.ReplaceAll(group.name, "-", "--") + "-" + strings.ReplaceAll(lv.name, "-", "--")
			list = append(list, LogicalVolume{io.NewSectionReader(pieces, 0, size), name})
		}
	}
	return list
}

// joined reads pieces as if they lay one behind the other.
type joined []*io.SectionReader

func (j joined) ReadAt(b []byte, off int64) (n int, err error) {
	for _, piece := range j {
		if off >= piece.Size() {
			off -= piece.Size()
			continue
		}
		want := int(min(int64(len(b)-n), piece.Size()-off))
		got, err := piece.ReadAt(b[n:n+want], off)
		n += got
		if got < want {
			return n, err
		}
		if n == len(b) {
			return n, nil
		}
		off = 0
	}
	return n, io.EOF
}

// Beneath says where a run of a partition's or a logical volume's bytes lies in the image that it is a section of.
func Beneath(volume io.ReaderAt, run disk.Extent) ([]disk.Extent, error) {
	switch v := volume.(type) {
	case *io.SectionReader:
		outer, base, size := v.Outer()
		if run.Bytes > size-run.Start {
			return nil, ErrDamaged
		}
		return Beneath(outer, disk.Extent{Start: base + run.Start, Bytes: run.Bytes})
	case joined:
		var runs []disk.Extent
		for _, piece := range v {
			n := min(run.Bytes, piece.Size()-run.Start)
			if n <= 0 {
				run.Start -= piece.Size()
				continue
			}
			found, err := Beneath(piece, disk.Extent{Start: run.Start, Bytes: n})
			if err != nil {
				return nil, err
			}
			runs, run = append(runs, found...), disk.Extent{Bytes: run.Bytes - n}
		}
		return runs, nil
	}
	return []disk.Extent{run}, nil
}

// lvmSection is a pair of braces in the description of a volume group.
type lvmSection struct {
	name     string
	values   map[string][]string
	sections []*lvmSection
}

var lvmToken = regexp.MustCompile(`#.*|"(?:[^"\\]|\\.)*"|[{}=]|[^\s{}=\[\],"#]+`)

// maxTokens is enough for a group of several hundred volumes.
const maxTokens = 50_000

func parseLVM(text string) *lvmSection {
	open := []*lvmSection{{values: map[string][]string{}}}
	tokens := append(lvmToken.FindAllString(text, maxTokens), "")
	key := ""
	for i, token := range tokens[:len(tokens)-1] {
		current := open[len(open)-1]
		switch {
		case token[0] == '#' || token == "{" || token == "=":
		case token == "}":
			open = open[:max(len(open)-1, 1)]
		case tokens[i+1] == "{":
			inner := &lvmSection{name: token, values: map[string][]string{}}
			current.sections = append(current.sections, inner)
			open = append(open, inner)
		case tokens[i+1] == "=":
			key = token
		default:
			current.values[key] = append(current.values[key], strings.Trim(token, `"`))
		}
	}
	return open[0]
}

// section returns an empty one if there is none of that name.
func (s *lvmSection) section(name string) *lvmSection {
	for _, inner := range s.sections {
		if inner.name == name {
			return inner
		}
	}
	return &lvmSection{}
}

// value returns an element of a list. A single value is a list of one.
func (s *lvmSection) value(key string, i int) string {
	if i >= len(s.values[key]) {
		return ""
	}
	return s.values[key][i]
}

// number returns 0 for what is no number, or so large that a product could overflow.
func (s *lvmSection) number(key string, i int) int64 {
	n, err := strconv.ParseUint(s.value(key, i), 10, 22)
	if err != nil {
		return 0
	}
	return int64(n)
}
