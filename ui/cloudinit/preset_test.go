package cloudinit

import (
	"errors"
	"slices"
	"testing"
)

const (
	siteConfig = "#cloud-config\napt: {proxy: 'http://one'}\n"
	siteScript = "#!/bin/sh\necho Zürich\n"
	webConfig  = "#cloud-config\npackages: [nginx]\n"
)

func messageOf(t *testing.T, namesAndTexts ...string) string {
	t.Helper()
	var files []File
	for pair := range slices.Chunk(namesAndTexts, 2) {
		files = append(files, File{Name: pair[0], Text: pair[1]})
	}
	text, err := Combine(files)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestAddToPreset(t *testing.T) {
	t.Parallel()
	const ignition = `{"ignition": {"version": "3.3.0"}}`
	twoFiles := messageOf(t, "site.yaml", siteConfig, "site.sh", siteScript)
	for name, c := range map[string]struct{ preset, own, want string }{
		"one each":          {siteConfig, webConfig, messageOf(t, "preset p", siteConfig, "added user data", webConfig)},
		"the same":          {siteConfig, siteConfig + "\n", siteConfig},
		"one of its files":  {twoFiles, siteScript, twoFiles},
		"blank":             {siteConfig, "\n", siteConfig},
		"blank preset":      {"\n", webConfig, webConfig},
		"Ignition":          {siteConfig, ignition, ignition},
		"Ignition's preset": {ignition, webConfig, webConfig},
		"the same include":  {"#include\nhttp://a\n", "#include\nhttp://a", "#include\nhttp://a\n"},
		"overlap": {twoFiles, messageOf(t, "web.yaml", webConfig, "copy.sh", siteScript),
			messageOf(t, "preset p: site.yaml", siteConfig, "preset p: site.sh", siteScript, "web.yaml", webConfig)},
	} {
		preset := Preset{Name: "p", UserData: c.preset}
		for _, own := range []string{c.own, c.want} { // the result can be sent again
			got, err := preset.Add(own)
			if err != nil || got != c.want {
				t.Errorf("%s: got %q, %v, want %q", name, got, err, c.want)
			}
		}
	}
}

func TestAddToPresetRefusesWhatWouldBeLost(t *testing.T) {
	t.Parallel()
	preset := Preset{Name: "p", UserData: siteConfig}
	_, err := preset.Add("#cloud-config\n\napt: {proxy: 'http://two'}\n")
	conflict, ok := errors.AsType[*Conflict](err)
	if !ok || conflict.Earlier.File != "preset p" || conflict.Later.Line != 3 {
		t.Errorf("got %v, want a conflict of line 3 with the preset", err)
	}
	if _, err := preset.Add(message); err == nil {
		t.Error("a MIME message with its own merge rules was added")
	}
}

func TestAChangedPresetIsFoundInTheSum(t *testing.T) {
	t.Parallel()
	old := Preset{Name: "p", UserData: siteConfig}
	changed := Preset{Name: "p", UserData: siteScript}
	sum := messageOf(t, "preset p", siteConfig, "web.yaml", webConfig)
	if old.ChangedSince(sum) || !changed.ChangedSince(sum) || changed.ChangedSince(webConfig) {
		t.Error("want a change only for a sum with another version of the preset")
	}
	got, err := changed.Refresh(sum)
	if want := messageOf(t, "preset p", siteScript, "web.yaml", webConfig); err != nil || got != want {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}

func FuzzSplit(f *testing.F) {
	f.Add(siteConfig, siteScript)
	f.Add("#!/bin/sh\n--"+combinedBoundary+"\n", "#cloud-config")
	f.Add(combinedHeader+"\n--"+combinedBoundary+"\n\n", "")
	f.Fuzz(func(t *testing.T, first, second string) {
		Split(first)
		Split(combinedHeader + first)
		files := []File{{Name: "rôle 1", Text: first}, {Name: "2", Text: second}}
		text, err := Combine(files)
		if err != nil {
			return
		}
		if got := Split(text); !slices.Equal(got, files) {
			t.Errorf("got %q, want %q", got, files)
		}
	})
}
