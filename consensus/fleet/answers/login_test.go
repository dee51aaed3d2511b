package answers

import (
	"regexp"
	"strings"
	"testing"
)

// FuzzLoginSearchAgreesWithWholeTextPatterns checks the shortcuts of HasLogin against the slow, plain search.
func FuzzLoginSearchAgreesWithWholeTextPatterns(f *testing.F) {
	for _, seed := range []string{
		"# a\nb #c\n\t#d\ne#f", "<!-- # a\n --># b <!-- c", "# <!--\nrootpw x\n-->", "<!-->rootpw x", "<!---->",
		"rootpw $6$a$b --lock\n", "!\n$6$a$b", "chpasswd:\n list: x", "<user_password>\n", "ssh-rsa AAAA", "rootpw x\r\n",
		"user --password=x", "passwd/root-password=x", "root_password=x", "password: x",
	} {
		f.Add(seed)
	}
	comment := regexp.MustCompile(`(?m)(^|[ \t])#.*$|(?s:<!--.*?-->)`)
	f.Fuzz(func(t *testing.T, text string) {
		active := comment.ReplaceAllString(text, "")
		if got := withoutComments(text); got != active {
			t.Fatalf("%q without comments: got %q, want %q", text, got, active)
		}
		active = locked.ReplaceAllString(active, "")
		want := login.MatchString(active) || chpasswd.MatchString(active)
		if got := HasLogin([]string{text}); got != want {
			t.Errorf("%q: got %t, want %t", text, got, want)
		}
	})
}

// BenchmarkHasLogin searches a kickstart file of 5 kB. A batch does that several times for each machine.
func BenchmarkHasLogin(b *testing.B) {
	templates := []string{"rootpw --lock\n%post\n" + strings.Repeat("echo 'a line of a post-install script' >> /etc/motd\n", 100)}
	for b.Loop() {
		if HasLogin(templates) {
			b.Fatal("found a login in a file without one")
		}
	}
}
