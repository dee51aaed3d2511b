package manual

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"unicode/utf8"
)

var indexOnce = sync.OnceValues(shipped.Index)

func shippedIndex(t *testing.T) *Index {
	t.Helper()
	x, err := indexOnce()
	if err != nil {
		t.Fatal(err)
	}
	return x
}

func TestANewcomersQuestionsAreAnsweredInTheFirstThreeResults(t *testing.T) {
	t.Parallel()
	const deploy = "before-you-deploy#"
	for _, c := range []struct {
		section, says string
		questions     []string
	}{
		{deploy + "what-happens-when-lpmos-is-down", "lease", []string{"What happens to my servers if LPMOS is down?", "outage", "what if the lpmos server crashes"}},
		{"regions#what-works-while-a-site-is-disconnected", "DHCP", []string{"What works while a site is disconnected?", "WAN link down"}},
		{"install#behind-a-reverse-proxy", "trusted_proxies", []string{"Can I put it behind a reverse proxy?", "public_url"}},
		{"access#add-or-revoke-an-api-token", "token revoke", []string{"How do I revoke a leaked token, or reset a password?", "token expired"}},
		{"access#reset-a-password-or-lock-out-a-user", "user passwd", []string{"How do I revoke a leaked token, or reset a password?", "forgot admin password"}},
		{deploy + "what-lpmos-sends-on-your-network", "router advertisements", []string{"What does it send on my network?", "outbound traffic", "telemetry"}},
		{deploy + "ports-to-open", "4780", []string{"which ports do I open in the firewall"}},
		{deploy + "how-it-compares-with-other-tools", "wrong tool", []string{"How does it compare with MAAS, Ironic, Foreman or Tinkerbell, and when is it the wrong tool?", "LPMOS vs MAAS"}},
		{deploy + "migrate-from-maas-foreman-or-cobbler", "observe", []string{"How do I move over from one, or adopt running servers?", "migration from Cobbler"}},
		{"inventory#adopt-running-servers", "--adopt", []string{"How do I move over from one, or adopt running servers?"}},
		{deploy + "node-hardware-requirements", "cores", []string{"How large must a node be?", "hardware requirements", "how much RAM and CPU"}},
		{deploy + "run-without-internet", "image import", []string{"How do I run without internet?", "air gap", "offline"}},
		{deploy + "supported-and-missing-features", "NetBox", []string{"What is not there?", "does it have DNS, tenants or BIOS settings", "does it do BIOS updates"}},
		{"safeguards#approval-by-a-second-person", "--over-cap", []string{"second person", "--over-cap"}},
		{deploy + "who-supports-it", "commercial support", []string{"Who supports it?", "commercial support"}},
	} {
		for _, question := range c.questions {
			found := shippedIndex(t).find(termsOf(question))
			var first []string
			for _, s := range found[:min(3, len(found))] {
				first = append(first, s.address)
			}
			at := slices.Index(first, Root+c.section)
			if at < 0 || !strings.Contains(found[at].text, c.says) {
				t.Errorf("%q finds %v, want %s with %q", question, first, c.section, c.says)
			}
		}
	}
}

func TestResultsAreSectionsWithExcerpts(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("word ", 100)
	x, err := withPage("# Page\n\n## Disks\n\nIt erases\n`<b>` here.\n\n## Long\n\n" + long + "needle " + long + "\n\n## Code\n\n```\nlease_time: 1h\n```\n\n| a |\n|---|\n| proxies |").Index()
	if err != nil {
		t.Fatal(err)
	}
	for query, want := range map[string]string{
		"ERASING":    `<small>Page</small><a href="/manual/page#disks">Disks</a><p>It <mark>erases</mark> &lt;b&gt; here.</p>`,
		"needle":     "<p>… " + long[:18*5] + "<mark>needle</mark> " + long[:17*5] + "…</p>",
		"lease time": "<mark>lease_time:</mark>",
		"proxy":      "<mark>proxies</mark>",
		" ":          "Search for a topic",
		`"><i>`:      `value="&#34;&gt;&lt;i&gt;"`,
		"<img>[*":    "No results for “&lt;img&gt;[*”",
	} {
		page := string(x.Search(query).Body)
		if !strings.Contains(page, want) {
			t.Errorf("the results for %q lack %q:\n%s", query, want, page)
		}
	}
}

func TestASearchIsBounded(t *testing.T) {
	t.Parallel()
	page := shippedIndex(t).Search("machine \xff" + strings.Repeat("ä", 1<<20)).Body
	results := strings.Count(string(page), "<li><small>")
	if results != mostResults || len(page) > 32<<10 || !utf8.Valid(page) {
		t.Errorf("%d results in %d bytes; valid UTF-8: %v", results, len(page), utf8.Valid(page))
	}
}
