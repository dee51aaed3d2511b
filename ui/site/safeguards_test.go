package site

import (
	"reflect"
	"testing"
)

func checkSafeguards[T Object[T]](t *testing.T, checked map[reflect.Type]bool) {
	var object T
	of, guards := reflect.TypeOf(object), object.Safeguards()
	checked[of] = true
	for _, k := range keysOf(of) {
		if _, says := guards[k.name]; !says {
			t.Errorf("say in safeguards.go whether the key %s of %s is a safeguard", k.name, of)
		}
		delete(guards, k.name)
	}
	for name := range guards {
		t.Errorf("%s has no key %s", of, name)
	}
}

func TestEveryKeySaysWhetherItIsASafeguard(t *testing.T) {
	t.Parallel()
	checked := map[reflect.Type]bool{}
	checkSafeguards[Policy](t, checked)
	checkSafeguards[Image](t, checked)
	checkSafeguards[Preset](t, checked)
	checkSafeguards[Profile](t, checked)
	checkSafeguards[Expectation](t, checked)
	checkSafeguards[Pool](t, checked)
	checkSafeguards[Network](t, checked)
	checkSafeguards[BMCNetwork](t, checked)
	checkSafeguards[Webhook](t, checked)
	checkSafeguards[Machine](t, checked)
	for _, kind := range keysOf(reflect.TypeFor[Site]()) {
		if !checked[kind.field.Type.Elem()] {
			t.Errorf("add %s to this test", kind.name)
		}
	}
}

func TestADownloadWithoutItsChecksumIsWeaker(t *testing.T) {
	t.Parallel()
	was := &Image{URL: "u", SHA256: "a"}
	if got := Weakenings(was, &Image{URL: "u"}); len(got) != 1 {
		t.Errorf("without a checksum: %q", got)
	}
	if got := Weakenings(was, &Image{URL: "u", SHA512: "b"}); got != nil {
		t.Errorf("with another checksum: %q", got)
	}
}
