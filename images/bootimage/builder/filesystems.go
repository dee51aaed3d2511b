package builder

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/bootimage"
	"github.com/lpmos/lpmos/images/initramfs"
)

// addFilesystems adds the drivers that the agent fetches when it needs them, and returns the list by which
// it knows them.
func (b *build) addFilesystems(k *kernel, arch string) (list []byte, err error) {
	sets := map[string]wire.DriverSet{}
	for _, filesystem := range bootimage.Filesystems() {
		if !k.modules.Has("loop") || !k.modules.Has(filesystem) {
			b.log("warning: kernel %s lacks the loop or %s module, so the agent cannot write first-boot data to that filesystem", k.Version, filesystem)
			continue
		}
		set, packed, err := packDrivers(k.modules, "loop", filesystem)
		if err != nil {
			return nil, err
		}
		sets[filesystem] = set
		b.set.add(bootimage.DriversName(filesystem, arch), packed, k.ModulesPackage)
	}
	return json.Marshal(sets)
}

func packDrivers(modules *initramfs.Modules, names ...string) (set wire.DriverSet, _ []byte, _ error) {
	files, err := modules.Resolve(names)
	if err != nil {
		return set, nil, err
	}
	var packed bytes.Buffer
	packer := gzip.NewWriter(&packed)
	for _, file := range files {
		module, err := modules.Read(file)
		if err != nil {
			return set, nil, err
		}
		if _, err := packer.Write(module); err != nil {
			return set, nil, err
		}
		set.Modules = append(set.Modules, wire.DriverModule{Name: initramfs.Name(file), Bytes: len(module)})
	}
	if err := packer.Close(); err != nil {
		return set, nil, err
	}
	sum := sha256.Sum256(packed.Bytes())
	set.SHA256 = hex.EncodeToString(sum[:])
	return set, packed.Bytes(), nil
}
