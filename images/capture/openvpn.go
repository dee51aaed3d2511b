package capture

import (
	"slices"
	"strings"
)

// openVPNFiles may hold a login under any name. But packages put scripts and directories there, which clones need.
const openVPNFiles = "/etc/openvpn/*"

// These scripts print "DIGEST PATH" for what is below /etc/openvpn. A directory has an empty digest.
const (
	openVPNPackagedScript = `grep -hs '^ /etc/openvpn/' var/lib/dpkg/status | sed -n 's|^ \(.*\) \([0-9a-f]*\)$|\2 \1|p' || true
grep -hs '^[0-9a-f]*  etc/openvpn/' var/lib/dpkg/info/*.md5sums | sed 's|  | /|' || true
grep -hs '^/etc/openvpn/' var/lib/dpkg/info/*.list | sed 's|^| |' || true
rpm -qa --qf '[%{FILEDIGESTS} %{FILENAMES}\n]' 2>/dev/null | grep '^[0-9a-f]* /etc/openvpn/' || true`

	openVPNPresentScript = `[ -d etc/openvpn ] || exit 0
find etc/openvpn -mindepth 1 -type d -printf ' /%p\n'
for sum in md5sum sha256sum; do find etc/openvpn -type f -size -1025k -exec $sum {} + | sed 's|  | /|' || true; done`
)

// findPackagedOpenVPN returns what packages have installed below /etc/openvpn in tree, and nobody has changed.
func findPackagedOpenVPN(s *Session, tree string) (unchanged []exactPath, err error) {
	enter := "cd " + quote(tree) + "\n"
	present, err := s.output(enter + "(" + openVPNPresentScript + ")")
	if err != nil || present == "" {
		return nil, err
	}
	list, err := s.output(enter + openVPNPackagedScript)
	if err != nil {
		return nil, err
	}
	packaged := strings.Split(list, "\n")
	for line := range strings.SplitSeq(present, "\n") {
		_, name, _ := strings.Cut(line, " ")
		if name != "" && slices.Contains(packaged, line) {
			unchanged = append(unchanged, exactPath(name))
		}
	}
	return unchanged, nil
}
