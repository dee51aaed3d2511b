package capture

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// files maps paths to their contents. A content that starts with "-> " makes a link.
type files map[string]string

const testAccounts = `root:0:0:/root:/bin/sh
jenkins:120:120:/var/lib/jenkins:/bin/bash
anna:1000:100:/home/anna:/bin/bash
bob:1001:100:/srv/people/bob/:/bin/zsh
carl:1002:100:/home/carl:/bin/sh
app:1003:100:/opt/app:/usr/sbin/nologin
odd:1004:100:/:/bin/sh
nobody:65534:65534:/var/empty:/bin/sh
+::::`

// clone is the result of a capture from one directory into another.
type clone struct {
	t      *testing.T
	dir    string
	review Review
}

// cloneOf runs the source's scripts and the unpacking. Everything that is in the tree reaches the unpacking.
func cloneOf(t *testing.T, source files, selection Selection) (clone, error) {
	testkit.Need(t, "tar", "find", "grep", "xargs")
	from, to := t.TempDir(), t.TempDir()
	for name, content := range source {
		must(t, os.MkdirAll(filepath.Dir(from+name), 0o755))
		if target, isLink := strings.CutPrefix(content, "-> "); isLink {
			must(t, os.Symlink(target, from+name))
		} else {
			must(t, os.WriteFile(from+name, []byte(content), 0o640))
		}
	}
	c := &Capture{session: localSession(t), storage: &storage{binds: map[string]string{"/home/bound": "/data/bound"}},
		machine: &machine{accounts: parseAccounts(testAccounts, 1000)}, Plan: *lvmPlan(t)}
	c.Plan.Selection = selection
	if err := errors.Join(c.findHomes(from), c.chooseFiles(from)); err != nil {
		return clone{}, err
	}
	var plan Plan // as the child process gets it
	text, err := json.Marshal(c.Plan)
	must(t, errors.Join(err, json.Unmarshal(text, &plan)))
	if os.Getuid() != 0 {
		for i := range plan.ResetHomes {
			plan.ResetHomes[i].UID = noAccount
		}
	}
	must(t, c.session.stream(tarCommand+" -C "+quote(from)+" .", func(r io.Reader) error {
		return plan.fill(t.Context(), to, r, func(int64) {})
	}))
	return clone{t: t, dir: to, review: c.review()}, nil
}

func mustClone(t *testing.T, source files, selection Selection) clone {
	c, err := cloneOf(t, source, selection)
	must(t, err)
	return c
}

const absent = "(absent)"

func (c clone) want(want files) {
	c.t.Helper()
	for name, content := range want {
		got := absent
		if target, err := os.Readlink(c.dir + name); err == nil {
			got = "-> " + target
		} else if text, err := os.ReadFile(c.dir + name); !errors.Is(err, fs.ErrNotExist) {
			got = string(text)
		}
		if got != content {
			c.t.Errorf("%q is %.100q, want %.100q", name, got, content)
		}
	}
}

func (c clone) leftOut(reason string) []string {
	for _, group := range c.review.LeftOut {
		if group.Reason == reason {
			return group.Paths
		}
	}
	return nil
}

func (c clone) owner(name string) string {
	info, err := os.Lstat(c.dir + name)
	must(c.t, err)
	stat := info.Sys().(*syscall.Stat_t)
	return fmt.Sprintf("%d:%d %o", stat.Uid, stat.Gid, info.Mode().Perm())
}

func TestHomesGetTheHiddenEntriesOfSkel(t *testing.T) {
	t.Parallel()
	source := files{"/etc/skel/.profile": "skel", "/etc/skel/.config/app/rc": "skel", "/etc/skel/.link": "-> .profile", "/etc/skel/README": "skel",
		"/home/carl": "-> ../data/carl", "/home/bound/x": "", "/home/loop": "-> loop", "/home/top": "-> /", "/home/SCHOOL/eva/.profile": "own"}
	want := files{}
	homes := []string{"/root", "/home/anna", "/srv/people/bob", "/data/carl", "/data/bound", "/home/no account's [\n\xff", "/home/SCHOOL/eva"}
	for _, home := range homes {
		for _, name := range []string{"/.profile", "/.config/gh/hosts.yml", "/snap/firefox/logins.json", "/work/.gitignore", "/work/.profile"} {
			source[home+name] = "own"
			want[home+name] = absent
		}
		want[home+"/.profile"], want[home+"/.config/app/rc"], want[home+"/.link"] = "skel", "skel", "-> .profile"
		want[home+"/work/.gitignore"], want[home+"/README"] = "own", absent
	}
	// In a directory without an account, a shell's file shows a home.
	delete(source, homes[5]+"/work/.profile")
	for _, home := range homes {
		delete(want, home+"/work/.profile")
	}
	for _, name := range []string{"/var/lib/jenkins/.m2/settings", "/opt/app/.env", "/.autorelabel", "/snap/README", "/var/empty/.keep"} {
		source[name], want[name] = "own", "own"
	}
	c := mustClone(t, source, Selection{})
	c.want(want)
	if got := c.review.ResetHomes; len(got) != len(homes) || !slices.Contains(got, "/home/carl") {
		t.Errorf("the review names the homes %q", got)
	}
	if got := c.owner("/home/anna/.config/app/rc"); os.Getuid() == 0 && got != "1000:100 640" {
		t.Errorf("a file from /etc/skel has the owner and mode %s", got)
	}
}

func TestHomesAreFoundBehindALinkedHomeDirectory(t *testing.T) {
	t.Parallel()
	source := files{"/home": "-> /data/home", "/data/home/anna/.token": "own", "/data/home/left/.token": "own"}
	mustClone(t, source, Selection{}).want(files{"/data/home/anna/.token": absent, "/data/home/left/.token": absent})
	mustClone(t, source, Selection{Keep: []string{"/home/left"}}).want(files{"/data/home/anna/.token": absent, "/data/home/left/.token": "own"})
}

const testKey = "-----BEGIN RSA PRIVATE KEY-----\nMIIEowIBAAKC\n-----END RSA PRIVATE KEY-----\n"

func TestKeepNamesAHomeOrAPartOfIt(t *testing.T) {
	t.Parallel()
	source := files{"/etc/skel/.profile": "skel", "/etc/skel/.config/a/rc": "skel", "/etc/skel/.config/b/rc": "skel",
		"/home/anna/.profile": "own", "/home/anna/.config/a/rc": "own", "/home/anna/.config/b/rc": "own",
		"/home/anna/.ssh/id_rsa": testKey, "/home/anna/.config/a/key": testKey}
	names := strings.Fields(".profile .config/a/rc .config/b/rc .ssh/id_rsa .config/a/key")
	for keep, contents := range map[string][]string{
		"/home/anna":               {"own", "own", "own", absent, absent},
		"/home/*":                  {"own", "own", "own", absent, absent},
		"/home/anna/.config/a":     {"skel", "own", "skel", absent, absent},
		"/home/anna/.config/a/key": {"skel", "skel", "skel", absent, testKey},
		"/home/anna/.ssh":          {"skel", "skel", "skel", testKey, absent},
	} {
		t.Run(keep, func(t *testing.T) {
			c := mustClone(t, source, Selection{Keep: []string{keep}})
			for i, name := range names {
				c.want(files{"/home/anna/" + name: contents[i]})
			}
		})
	}
	_, err := cloneOf(t, source, Selection{Keep: []string{"/home"}})
	wantError(t, err, "not a directory above it")
	mustClone(t, source, Selection{Exclude: []string{"/home/anna/.profile"}}).want(files{"/home/anna/.profile": absent})
}

func TestFoundKeysStayOut(t *testing.T) {
	t.Parallel()
	const hashes = "root:$y$j9T$salt$hash:19000:0:99999:7:::\n"
	private := files{
		"/etc/nginx/site.key":                testKey,
		"/srv/it's a \\ [key]\n\xff ":        testKey,
		"/srv/windows.pem":                   strings.ReplaceAll(testKey, "\n", "\r\n"),
		"/srv/account.json":                  `{"private_key": "-----BEGIN PRIVATE KEY-----\nMIIEvQIBADAN\n"}`,
		"/srv/nested.json":                   `"{\"key\": \"-----BEGIN PRIVATE KEY-----\\r\\nMIIEvQIBADAN\"}"`,
		"/srv/values.yaml":                   "key: |\n  -----BEGIN EC PRIVATE KEY-----\n  MHcCAQEE\n",
		"/srv/config.py":                     "KEY = ('-----BEGIN PRIVATE KEY-----\\n'\n  'MIIEvQIBADAN')",
		"/srv/old.pem":                       "-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\n",
		"/srv/secret.asc":                    "-----BEGIN PGP PRIVATE KEY BLOCK-----\n\nlQdGBGXk\n",
		"/srv/ta.key":                        "-----BEGIN OpenVPN Static key V1-----\n6acef03f62675b4b\n",
		"/srv/large.tfstate":                 strings.Repeat("x", 3*mib) + testKey,
		"/srv/keys.tar":                      "key\x00\x00" + testKey + "\x00",
		"/srv/My Bank.P12":                   "\x30\x82",
		"/srv/admin.conf":                    "client-key-data: LS0tLS1CRUdJTiBS",
		"/srv/go/src/app/key":                testKey,
		"/usr/local/etc/key":                 testKey,
		"/opt/vendor/own.key":                testKey,
		"/backup/etc/gshadow-":               "staff:!::\n",
		"/backup/ssh_host_rsa_key":           "",
		"/root/accounts.bak":                 hashes,
		"/etc/cloud/cloud.cfg.d/50-keys.cfg": testKey,
	}
	named := files{
		"/var/lib/docker/overlay2/1/diff/etc/shadow":             hashes,
		"/var/lib/containers/storage/overlay/1/diff/etc/tls.key": testKey,
		"/data/docker/overlay2/1/diff/etc/shadow":                hashes,
		"/srv/app/node_modules/tls/test/key.pem":                 testKey,
		"/srv/app/truststore.jks":                                "",
		"/var/lib/postgresql/17/main/base/5/16384":               "\x00" + testKey,
	}
	harmless := files{
		"/srv/parse.py":              "if line == '-----BEGIN PRIVATE KEY-----':\n",
		"/srv/wrap.js":               `return '-----BEGIN PRIVATE KEY-----\n' + privateKey + '\n-----END PRIVATE KEY-----\n';`,
		"/srv/strings.bin":           "-----BEGIN PRIVATE KEY-----\x00-----BEGIN OPENSSH PRIVATE KEY-----\n\x00message",
		"/srv/README":                "-----BEGIN PRIVATE KEY-----\n...\n-----END PRIVATE KEY-----\n",
		"/opt/tool/libtls.so":        "\x7fELF\x00" + testKey,
		"/opt/vendor/test.key":       testKey,
		"/usr/share/doc/example.key": testKey,
		"/opt/etc/shadowsocks.json":  "{}",
		"/srv/site.crt":              "-----BEGIN CERTIFICATE-----\nMIIEvQIBADAN\n",
		"/var/lib/dpkg/info/v.list":  "/opt/vendor\n/opt/vendor/test.key\n",
	}
	source, want := files{shadowFile: hashes}, files{shadowFile: "root:!:19000:0:99999:7:::\n"}
	for _, group := range []files{private, named, harmless} {
		for name, content := range group {
			source[name], want[name] = content, content
		}
	}
	for name := range private {
		want[name] = absent
	}
	c := mustClone(t, source, Selection{})
	c.want(want)
	wantNames := func(got []string, want files) {
		if len(got) != len(want) || slices.ContainsFunc(got, func(name string) bool { _, found := want[name]; return !found }) {
			t.Errorf("the review names %q, want %d files", got, len(want))
		}
	}
	wantNames(c.leftOut(ReasonKey), private)
	wantNames(c.review.PossibleSecrets, named)

	c = mustClone(t, source, Selection{Keep: []string{"/etc/nginx/*.key"}})
	c.want(files{"/etc/nginx/site.key": testKey})
	if !slices.Contains(c.review.PossibleSecrets, "/etc/nginx/site.key") {
		t.Error("the review does not name the key that is kept")
	}
	for _, keep := range []string{"/etc/nginx", "/etc/nginx/*"} {
		_, err := cloneOf(t, source, Selection{Keep: []string{keep}})
		wantError(t, err, "not a directory above it")
	}
}

func TestWhatIsLeftOutDoesNotLeaveTheMachine(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "tar")
	dir := t.TempDir()
	leftOut := []string{"/a\nb", "/space ", `/back\slash*`, "/it's $(id)", "/-\xff"}
	for _, name := range leftOut {
		must(t, os.WriteFile(dir+name, []byte("secret"), 0o600))
	}
	must(t, os.WriteFile(dir+`/back\slashes`, []byte("public"), 0o600))
	v := &survey{leftOut: map[*rule][]string{keyRule: leftOut}}
	sent, err := localSession(t).output(v.tarScript(dir, t.TempDir()+"/list"))
	must(t, err)
	if strings.Contains(sent, "secret") || !strings.Contains(sent, "public") {
		t.Errorf("tar has sent %q", strings.ReplaceAll(sent, "\x00", ""))
	}
}

func TestServicesGetWhatTheyNeedToStart(t *testing.T) {
	t.Parallel()
	const (
		certificate = "/etc/ssl/certs/ssl-cert-snakeoil.pem"
		initiator   = "/etc/iscsi/initiatorname.iscsi"
	)
	source := files{snakeoilKey: testKey, certificate: "own", "/usr/sbin/make-ssl-cert": "", initiator: "own", "/usr/lib/open-iscsi/startup-checks.sh": "",
		"/var/log/mysqld.log": "own", "/var/log/app/a b\xff": testKey, "/var/log/nginx": "-> /srv/logs", "/var/log/syslog.2.gz": "own",
		"/var/log/journal/1/system.journal": "own", "/var/log/excluded": "own"}
	c := mustClone(t, source, Selection{Exclude: []string{"/var/log/excluded"}})
	c.want(files{snakeoilKey: absent, certificate: absent, initiator: "GenerateName=yes\n",
		"/etc/systemd/system/multi-user.target.wants/" + snakeoilUnit: "-> /etc/systemd/system/" + snakeoilUnit,
		"/var/log/mysqld.log": "", "/var/log/app/a b\xff": "", "/var/log/nginx": "-> /srv/logs", "/var/log/syslog.2.gz": absent,
		"/var/log/journal/1/system.journal": absent, "/var/log/excluded": absent})
	if got, want := c.owner("/var/log/mysqld.log"), fmt.Sprintf("%d:%d 640", os.Getuid(), os.Getgid()); got != want {
		t.Errorf("the log has the owner and mode %s, want %s", got, want)
	}
	c = mustClone(t, source, Selection{Keep: []string{snakeoilKey, initiator, "/var/log/mysqld.log"}})
	c.want(files{snakeoilKey: testKey, certificate: "own", initiator: "own", "/var/log/mysqld.log": "own"})
}
