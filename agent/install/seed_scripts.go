package install

// The scripts of the vendor data. User data overrides keys of a cloud-config, but not scripts.

// mergedUserData is where cloud-init keeps the user's cloud-config once it has fetched, rendered and merged
// all parts, which is before it reads the vendor data. Its top-level keys begin their lines.
const mergedUserData = "/var/lib/cloud/instance/cloud-config.txt"

// cloudInitPython prints the interpreter of cloud-init, which has PyYAML. It may have a version in its name, as on
// openSUSE, or be followed by options, as on Fedora, so scripts must not quote it.
const cloudInitPython = `sed -n '1s/^#! *//p' "$(command -v cloud-init)"`

// mergeHook corrects cloud-init's working copy of the user data. A list of users replaces the image's default user,
// who is to get the keys. The key "user" brings it back. An account of the same name in the list is left as it is
// described, and gets the keys.
func mergeHook(keys []string) string {
	return `#cloud-boothook
#!/bin/sh
# Keeps the SSH keys of LPMOS working beside the users of the user data.
grep -qs '^users:' ` + mergedUserData + ` || exit 0
python=$(` + cloudInitPython + `)
exec $python - <<'EOF'
import glob, json, yaml
keys = json.loads(` + quote(quoteAll(append([]string{}, keys...))) + `)
path = "` + mergedUserData + `"

def load(name):
    with open(name, "rb") as f:
        return yaml.safe_load(f)

def default_user():
    found = None
    for name in ["/etc/cloud/cloud.cfg"] + sorted(glob.glob("/etc/cloud/cloud.cfg.d/*.cfg")) + [path]:
        try:
            found = load(name)["system_info"]["default_user"]["name"]
        except Exception:
            pass
    return found

def entries(users):
    if isinstance(users, dict):
        return [(name, entry) for name, entry in users.items() if entry]
    found = []
    for entry in users if isinstance(users, list) else [users]:
        if isinstance(entry, dict):
            found.append((entry.get("name", "default"), entry))
        else:
            names = entry if isinstance(entry, list) else str(entry).split(",")
            found += [(str(name).strip(), None) for name in names]
    return found

def keep_login():
    default, users = default_user(), {}
    for name, entry in entries(config["users"]):
        users[name] = users.get(name) or entry  # cloud-init takes the keys of the first definition
    if not default or "default" in users or config.get("user"):
        return
    entry = users.get(default)
    if not isinstance(entry, dict):
        config["user"] = {"name": default}
        return
    field = "ssh-authorized-keys" if "ssh-authorized-keys" in entry else "ssh_authorized_keys"
    own = entry.get(field) or []
    entry[field] = ([own] if isinstance(own, str) else list(own)) + keys

config = load(path)
if keys and "users" in config:
    keep_login()
with open(path, "w") as f:
    f.write("#cloud-config\n" + yaml.safe_dump(config, default_flow_style=False))
EOF
`
}

// growHook grows a root on LVM, which cloud-init does not. It runs before anything is installed, and only
// once: room that is freed later is somebody's to plan.
const growHook = `#cloud-boothook
#!/bin/sh
# Grows the root's logical volume into the partition that LPMOS has enlarged.
set -e
grown=/var/lib/cloud/instance/lpmos-root-grown
[ ! -e $grown ] || exit 0
# A list of allowed devices would name the disk of the machine that built the image.
volumes() { lvm "$@" --config 'devices {use_devicesfile=0}'; }
field() { volumes "$1" --noheadings -o "$2" "$3" | tr -d ' '; }
root=$(findmnt -nvo SOURCE /)
group=$(field lvs vg_name "$root")
[ -n "$group" ] || { echo "LPMOS: not resizing root device $root: not a logical volume" >&2; exit 1; }
volumes pvresize $(field vgs pv_name "$group")
free=$(field vgs vg_free_count "$group")
if [ "$free" -gt 0 ]; then
  pool=$(field lvs pool_lv "$root")
  [ -z "$pool" ] || volumes lvextend -l +100%FREE "$group/$pool"
  volumes lvextend -l "+$free" "$root"
fi
case $(findmnt -no FSTYPE /) in
  xfs) xfs_growfs / ;;
  btrfs) btrfs filesystem resize max / ;;
  *) resize2fs "$root" ;;
esac
touch $grown
`

// reportRounds, five seconds apart, outlast the 15 minutes for which LPMOS waits for a first boot.
const reportRounds = "200"
