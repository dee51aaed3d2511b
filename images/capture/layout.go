package capture

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/images/prepare"
)

const (
	minRootBytes = 4 * gib
	minBootBytes = gib
	// With this much free space, prepare need not grow a filesystem for packages or an initramfs.
	rootRoom = 2560 * mib
	bootRoom = 768 * mib
	// bytesPerFile leaves room for the inodes of many empty files.
	bytesPerFile = 4096
	// partitionRoom lies behind each filesystem, as prepare wants it for a mirror's metadata.
	partitionRoom = 4 * mib
)

// arrange sizes the volumes for their files, and places them one after the other.
func (p *Plan) arrange(found *survey, o prepare.Options) error {
	rootData := found.bytes() - found.byMount["/boot"]
	end := int64(mib)
	for i := range p.Volumes {
		v := &p.Volumes[i]
		switch v.Mount {
		case "/":
			v.Size = roundUp(max(minRootBytes, rootData+rootData/4, rootData+rootRoom, found.files*bytesPerFile), 4*mib) + partitionRoom
		case "/boot":
			v.Size = roundUp(max(minBootBytes, found.byMount["/boot"]+bootRoom), 4*mib) + partitionRoom
		}
		v.Start = end
		end = roundUp(v.End(), mib)
	}
	if o.RootBytes != 0 && roundUp(o.RootBytes, mib) < p.root().Size {
		return fmt.Errorf("the files need a larger root partition; specify a --root-size of at least %dMiB", p.root().Size/mib)
	}
	total := p.imageBytes() + p.addedByPrepare(o, rootData)
	if total > images.DefaultMaxBytes {
		return fmt.Errorf("%s of files need an image of %s, which exceeds the limit of %s; leave some out with --exclude. The largest are %s",
			size(found.bytes()), size(total), size(images.DefaultMaxBytes), largest(found.byFolder))
	}
	return nil
}

// addedByPrepare estimates by how much the options enlarge the image.
func (p *Plan) addedByPrepare(o prepare.Options, rootData int64) (bytes int64) {
	rootBytes := o.RootBytes
	hasVar := o.Var
	varBytes := max(4*gib, rootData+2*gib)
	for _, s := range o.Splits {
		if s.Path == "/var" {
			hasVar = true
			varBytes = cmp.Or(s.Bytes, varBytes)
		} else {
			bytes += s.Bytes
		}
	}
	if hasVar {
		bytes += varBytes
		rootBytes = cmp.Or(rootBytes, prepare.DefaultRootBytes)
	}
	if o.Encrypt {
		bytes += minBootBytes
	}
	return bytes + max(0, rootBytes-p.root().Size)
}

func largest(folders map[string]int64) string {
	names := slices.SortedFunc(maps.Keys(folders), func(a, b string) int { return cmp.Compare(folders[b], folders[a]) })
	names = names[:min(len(names), 5)]
	for i, name := range names {
		names[i] = fmt.Sprintf("%s (%s)", name, size(folders[name]))
	}
	return strings.Join(names, ", ")
}

func (v Volume) filesystemBytes() int64 { return v.Size - partitionRoom }
