package prepare

import (
	"io"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

// Possible says what Run would refuse of an image on any host. It only reads.
func Possible(image io.ReaderAt, size int64) *wire.Preparation {
	sys, err := inspect(&Disk{Size: size, Read: func(p []byte, off int64) (bool, error) {
		_, err := io.ReadFull(io.NewSectionReader(image, off, int64(len(p))), p)
		return true, err
	}}, Options{})
	if err != nil {
		return &wire.Preparation{NoPackages: reason(err), NoMetal: reason(err), NoMirror: reason(err)}
	}
	refusal := func(o Options) string {
		err := sys.check(o)
		if err == nil {
			_, err = arrange(sys, o)
		}
		return reason(err)
	}
	return &wire.Preparation{NoPackages: refusal(Options{Data: true}), NoMetal: refusal(Options{ForMetal: true}), NoMirror: refusal(Options{Mirror: true}),
		ForMetal: hasFile(sys.root.files, metalMark)}
}

// reason is a refusal without the advice that follows it.
func reason(err error) string {
	if err == nil {
		return ""
	}
	why, _, _ := strings.Cut(err.Error(), "; ")
	return disk.Clean(why)
}
