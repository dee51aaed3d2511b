package fleet

import "testing"

const kioskURL = "https://signs.example/?a=1&b=%20"

func kioskAt(t *testing.T, level int, url string, change func(*Profile)) *rig {
	t.Helper()
	r := reported(t)
	p := live()
	change(&p.Profile)
	r.must(RaiseLevel{Level: level}, p, PutMachines{Edits: []MachineEdit{{MachineID: "m1", Labels: map[string]string{"url": url}}}})
	return r
}

func urlInArgs(p *Profile) { p.Args = "home={{label:url}}" }

func TestProfileArgsTakeAURLFromLevel9(t *testing.T) {
	t.Parallel()
	r := kioskAt(t, LevelObserved, kioskURL, urlInArgs)
	r.refused(Conflict, everyTime("live"))
	r.refused(Conflict, ask("live"))
	if got, err := r.s.ExpandArgs(r.s.Profile("live"), r.s.Machine("m1"), Values{}, nil); err == nil {
		t.Errorf("got %q at level 8, want an error", got)
	}
	r.must(RaiseLevel{Level: LevelOutages}, everyTime("live"), ask("live"))
	got, err := r.s.ExpandArgs(r.s.Profile("live"), r.s.Machine("m1"), Values{}, nil)
	if want := "home=" + kioskURL; got != want || err != nil {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
	if err := CheckEveryBoot(r.s, r.s.Machine("m1")); err != nil {
		t.Errorf("the machine needs attention: %v", err)
	}
}

func TestProfileArgsRefuseOtherSyntax(t *testing.T) {
	t.Parallel()
	for _, value := range []string{"a b", "a;b", "${mac}", "a'b", `a"b`, `a\b`, "a#b", "a|b", "&&", "lpmos.node=x"} {
		r := kioskAt(t, LevelOutages, value, func(p *Profile) { p.Args = "quiet {{label:url}}" })
		r.refused(Conflict, everyTime("live"))
	}
}

func TestProfileAnswerFilesAndScriptsRefuseAURL(t *testing.T) {
	t.Parallel()
	for _, change := range []func(*Profile){
		func(p *Profile) { p.Args, p.Answers[0].Text = "home={{label:url}}", "home={{label:url}}" },
		func(p *Profile) {
			*p = Profile{Name: p.Name, Kind: ProfileScript, Script: "#!ipxe\necho {{label:url}}\n"}
		},
	} {
		kioskAt(t, LevelOutages, "plain", change).must(everyTime("live"))
		kioskAt(t, LevelOutages, kioskURL, change).refused(Conflict, everyTime("live"))
	}
}
