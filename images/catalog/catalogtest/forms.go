package catalogtest

import (
	"crypto/sha256"
	"crypto/sha512"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/ProtonMail/go-crypto/openpgp"
)

// Newest is the newest build of each operating system. The indexes also name older builds, and newer
// ones of other variants, whose files are not there.
var Newest = map[string]string{
	"debian": "20261201-2650", "ubuntu": "20261210.1", "rocky": "9.10-20261125.0", "almalinux": "9.10-20261102", "fedora": "1.10",
	"opensuse": "18.101", "flatcar": "4593.2.1", "fedora-coreos": "45.20261122.3.1", "talos": "v1.14.10",
}

// TalosImages is the folder of Talos' builds.
const TalosImages = "factory.talos.dev/image/376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba/"

type object = map[string]any

// platform publishes the files of every distribution for one architecture.
type platform struct {
	*Publisher
	arch, machine string // amd64 and x86_64
	disk          func(system string) []byte
}

// publishAll writes each distribution's files in the format that the distribution documents. Nothing here is derived
// from the recipes, because these files exist to test the recipes.
func (p *Publisher) publishAll(disk func(name string) []byte) {
	ubuntu, coreOS := object{}, object{}
	var fedora []object
	suse := map[string][]object{}
	for _, on := range []platform{
		{p, "amd64", "x86_64", disk},
		{p, "arm64", "aarch64", func(system string) []byte { return disk(system + "-arm64") }},
	} {
		on.debian("12", "bookworm")
		on.debian("13", "trixie")
		for version, codename := range map[string]string{"22.04": "jammy", "24.04": "noble", "26.04": "resolute"} {
			ubuntu["com.ubuntu.cloud:server:"+version+":"+on.arch] = on.ubuntu(version, codename)
		}
		for _, version := range []string{"9", "10"} {
			on.rocky(version)
			on.alma(version)
		}
		fedora = slices.Concat(fedora, on.fedora("44"), on.fedora("45"))
		for _, version := range []string{"16.0", "16.1"} {
			suse[version] = append(suse[version], on.openSUSE(version)...)
		}
		coreOS[on.machine] = on.coreOS()
		on.flatcar()
		p.Put(TalosImages+Newest["talos"]+"/nocloud-"+on.arch+".raw.xz", on.disk("talos"))
		p.Put(TalosImages+Newest["talos"]+"/nocloud-"+on.arch+"-secureboot.raw.xz", on.disk("talos-secureboot"))
	}
	platform{p, "amd64", "x86_64_v2", func(system string) []byte { return disk(system + "-v2") }}.alma("10")
	p.putJSON("cloud-images.ubuntu.com/releases/streams/v1/com.ubuntu.cloud:released:download.json", object{"format": "products:1.0", "products": ubuntu})
	p.putJSON("fedoraproject.org/releases.json", fedora)
	for version, listing := range suse {
		p.putJSON("download.opensuse.org/distribution/leap/"+version+"/appliances/", object{"data": listing})
	}
	p.putJSON("builds.coreos.fedoraproject.org/streams/stable.json", object{"stream": "stable", "architectures": coreOS})
	p.putJSON("factory.talos.dev/versions", []string{"v1.9.5", "v1.14.9", Newest["talos"], "v1.15.0-alpha.1"})

	p.Put("fedoraproject.org/fedora.gpg", append(NewKey(0).Public(), p.Key.Public()...))
	for _, path := range []string{"keyserver.ubuntu.com/pks/lookup",
		"dl.rockylinux.org/pub/rocky/RPM-GPG-KEY-Rocky-9", "dl.rockylinux.org/pub/rocky/RPM-GPG-KEY-Rocky-10",
		"repo.almalinux.org/almalinux/RPM-GPG-KEY-AlmaLinux-9", "repo.almalinux.org/almalinux/RPM-GPG-KEY-AlmaLinux-10",
		"download.opensuse.org/distribution/leap/16.0/repo/oss/repodata/repomd.xml.key",
		"download.opensuse.org/distribution/leap/16.1/repo/oss/repodata/repomd.xml.key",
		"www.flatcar.org/security/image-signing-key/Flatcar_Image_Signing_Key.asc"} {
		p.Put(path, Armour(openpgp.PublicKeyType, p.Key.Public()))
	}
}

func (p *Publisher) putJSON(path string, value any) {
	text, err := json.MarshalIndent(value, "", " ")
	must(err)
	p.Put(path, text)
}

func (p *Publisher) putSigned(path, suffix string, list []byte) {
	p.Put(path, list)
	p.Put(path+suffix, Armour(openpgp.SignatureType, p.Key.Sign(list)))
}

func bsdSums(file string, disk []byte) []byte {
	return fmt.Appendf(nil, "# %s: %d bytes\nSHA256 (%s) = %x\n", file, len(disk), file, sha256.Sum256(disk))
}

func (p platform) debian(version, codename string) {
	build, disk := Newest["debian"], p.disk("debian-"+version)
	folder, stem := "cloud.debian.org/images/cloud/"+codename+"/", "debian-"+version+"-generic-"+p.arch
	file := stem + "-" + build + ".qcow2"
	labels := object{"cloud.debian.org/version": build, "upload.cloud.debian.org/image-format": "qcow2"}
	p.putJSON(folder+"latest/"+stem+".json", object{"kind": "List", "items": []object{
		{"kind": "Build", "data": object{"packages": []object{{"name": "tzdata", "version": "20991231-1"}}}},
		{"kind": "Upload", "metadata": object{"labels": labels}}}})
	p.Put(folder+build+"/"+file, disk)
	sums := folder + build + "/SHA512SUMS" // of all architectures
	p.Put(sums, fmt.Appendf(p.File(sums), "%x  %s.json\n%x  %s\n", sha512.Sum512(nil), stem, sha512.Sum512(disk), file))
}

func (p platform) ubuntu(version, codename string) (product object) {
	disk, file := p.disk("ubuntu-"+version), "ubuntu-"+version+"-server-cloudimg-"+p.arch+".img"
	versions := object{}
	for _, serial := range []string{"20260518", "20261210", Newest["ubuntu"]} {
		versions[serial] = object{"items": object{"disk1.img": object{"path": "server/releases/" + codename + "/release-" + serial + "/" + file}}}
	}
	folder := "cloud-images.ubuntu.com/releases/" + codename + "/release-" + Newest["ubuntu"] + "/"
	p.Put(folder+file, disk)
	sums := folder + "SHA256SUMS" // of all architectures
	p.putSigned(sums, ".gpg", fmt.Appendf(p.File(sums), "%x *%s\n", sha256.Sum256(disk), file))
	return object{"arch": p.arch, "release": codename, "versions": versions}
}

func (p platform) rocky(version string) {
	disk, folder := p.disk("rocky-"+version), "dl.rockylinux.org/pub/rocky/"+version+"/images/"+p.machine+"/"
	name := func(middle string) string {
		return "Rocky-" + version + "-GenericCloud-" + middle + "." + p.machine + ".qcow2"
	}
	file := name("Base-" + Newest["rocky"])
	var listing strings.Builder
	for _, link := range []string{file, name("Base-9.9-20260525.0"), name("Base.latest"), name("LVM-9.11-20270101.0")} {
		listing.WriteString(`<a href="` + link + `">` + link[:40] + "..&gt;</a>\n")
	}
	p.Put(folder, []byte("<html><pre>"+listing.String()+"</pre></html>"))
	p.Put(folder+file, disk)
	list := append(bsdSums(name("LVM-9.11-20270101.0"), nil), bsdSums(file, disk)...)
	p.putSigned(folder+"CHECKSUM", ".asc", append(list, bsdSums(name("Base.latest"), disk)...))
}

func (p platform) alma(version string) {
	disk, folder := p.disk("alma-"+version), "repo.almalinux.org/almalinux/"+version+"/cloud/"+p.machine+"/images/"
	name := func(middle string) string {
		return "AlmaLinux-" + version + "-GenericCloud-" + middle + "." + p.machine + ".qcow2"
	}
	list := fmt.Appendf(nil, "%x  %s\n", sha256.Sum256(disk), name(Newest["almalinux"]))
	for _, other := range []string{"9.9-20260520.1", "latest", "ext4-9.11-20270101"} {
		list = fmt.Appendf(list, "%x  %s\n", sha256.Sum256(nil), name(other))
	}
	p.Put(folder+name(Newest["almalinux"]), disk)
	p.putSigned(folder+"CHECKSUM", ".asc", list)
}

func (p platform) fedora(version string) (releases []object) {
	disk, folder := p.disk("fedora-"+version), "/pub/fedora/linux/releases/"+version+"/Cloud/"+p.machine+"/images/"
	name := func(middle string) string { return "Fedora-Cloud-Base-" + middle + "." + p.machine + ".qcow2" }
	file := name("Generic-" + version + "-" + Newest["fedora"])
	for _, link := range []string{name("Generic-" + version + "_Beta-1.30"), name("Generic-" + version + "-1.9"), file, name("UEFI-UKI-" + version + "-1.11")} {
		releases = append(releases, object{"version": version, "arch": p.machine, "subvariant": "Cloud_Base", "link": "https://download.fedoraproject.org" + folder + link})
	}
	p.Put("download.fedoraproject.org"+folder+file, disk)
	p.Put("dl.fedoraproject.org"+folder+"Fedora-Cloud-"+version+"-"+Newest["fedora"]+"-"+p.machine+"-CHECKSUM", p.Key.SignInline(bsdSums(file, disk)))
	return releases
}

func (p platform) openSUSE(version string) (listing []object) {
	disk, folder := p.disk("opensuse-"+version), "download.opensuse.org/distribution/leap/"+version+"/appliances/"
	name := func(end string) string { return "Leap-" + version + "-Minimal-VM." + p.machine + "-" + end + ".qcow2" }
	file := name("Cloud-Build" + Newest["opensuse"])
	for _, link := range []string{name("Cloud-Build18.95"), file, name("Cloud"), name("kvm-and-xen-Build19.1")} {
		listing = append(listing, object{"name": link, "mtime": 1797000000})
	}
	p.Put(folder+file, disk)
	p.putSigned(folder+file+".sha256", ".asc", fmt.Appendf(nil, "%x  %s\n", sha256.Sum256(disk), file))
	return listing
}

func (p platform) flatcar() {
	build, disk, folder := Newest["flatcar"], p.disk("flatcar"), "stable.release.flatcar-linux.net/"+p.arch+"-usr/"
	p.Put(folder+"current/version.txt", []byte("FLATCAR_BUILD=4593\nFLATCAR_VERSION="+build+"\nFLATCAR_SDK_VERSION=9999.0.0\n"))
	p.Put(folder+build+"/flatcar_production_image.bin.bz2", disk)
	p.Put(folder+build+"/flatcar_production_image.bin.bz2.sig", p.Key.Sign(disk))
}

func (p platform) coreOS() (architecture object) {
	build, disk := Newest["fedora-coreos"], p.disk("fedora-coreos")
	path := "builds.coreos.fedoraproject.org/prod/streams/stable/builds/" + build + "/" + p.machine + "/fedora-coreos-" + build + "-metal." + p.machine + ".raw.xz"
	p.Put(path, disk)
	p.Put(path+".sig", p.Key.Sign(disk))
	file := object{"location": "https://" + path, "signature": "https://" + path + ".sig", "sha256": fmt.Sprintf("%x", sha256.Sum256(disk))}
	return object{"artifacts": object{"metal": object{"release": build, "formats": object{"raw.xz": object{"disk": file}}}}}
}
