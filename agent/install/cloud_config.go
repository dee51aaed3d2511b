package install

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/mount"
)

// cloudConfigFile sorts after the image's own files, so its settings win.
const cloudConfigFile = "etc/cloud/cloud.cfg.d/zz-lpmos.cfg"

// writeCloudConfig gives cloud-init the seed in its own configuration, and has it look at no drive. It returns the
// files that it has written.
func (in *installer) writeCloudConfig(root *os.Root) ([]mount.File, error) {
	// On btrfs, the root may be a subvolume below the default one.
	subvolumes, _ := fs.Glob(root.FS(), "*")
	for _, top := range slices.Concat([]string{"."}, subvolumes) {
		file := mount.File{Path: path.Join(top, cloudConfigFile), Data: []byte(seedAsCloudConfig(in.seedFiles()))}
		if _, err := root.Stat(path.Join(top, "etc/cloud")); err != nil {
			continue
		}
		// Unlike the file, the folder has to stay readable for cloud-init's commands that other users run.
		if err := root.MkdirAll(path.Dir(file.Path), 0o755); err != nil {
			return nil, err
		}
		files := []mount.File{file}
		if err := mount.Write(root, files); err != nil {
			return nil, err
		}
		return files, mount.InheritLabel(root, file.Path)
	}
	return nil, errors.New("the filesystem has no /etc/cloud")
}

func seedAsCloudConfig(seed []disk.File) string {
	config := "# Written by LPMOS, so that cloud-init ignores the first-boot data on other drives.\n" +
		"datasource_list: [NoCloud, None]\ndatasource:\n  NoCloud:\n    fs_label: null\n"
	for _, f := range seed {
		if f.Name != MarkerName && f.Name != PhoneHomeName {
			config += "    " + f.Name + ": " + quote(string(f.Data)) + "\n"
		}
	}
	return config
}
