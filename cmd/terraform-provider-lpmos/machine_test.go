package main

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/resource"
	tf "github.com/hashicorp/terraform-plugin-framework/types"
)

// appliance/e2e/journey runs the provider under OpenTofu.

func TestNoArgumentCanHaveADefault(t *testing.T) {
	var resp resource.SchemaResponse
	new(machineResource).Schema(t.Context(), resource.SchemaRequest{}, &resp)
	if problems := resp.Schema.ValidateImplementation(t.Context()); problems.HasError() {
		t.Fatal(problems)
	}
	for name, attribute := range resp.Schema.Attributes {
		if attribute.IsOptional() && attribute.IsComputed() {
			t.Errorf("the provider can fill in %s, so an upgrade could replace machines", name)
		}
	}
}

func TestWhatReplacesAMachine(t *testing.T) {
	stored := machine{Pool: tf.StringValue("lab"), Name: tf.StringValue("web-1"), UserData: tf.StringValue("#cloud-config"),
		SSHKeys: listOf([]string{"ssh-rsa AAAA1 ann\n", "ssh-rsa AAAA2"})}
	for name, c := range map[string]struct {
		change   func(*machine)
		replaces bool
	}{
		"nothing":                 {func(*machine) {}, false},
		"a default, spelled out":  {func(m *machine) { m.FastBoot, m.Disk, m.Without = tf.BoolValue(false), tf.StringValue(""), listOf(nil) }, false},
		"what leaves no trace":    {func(m *machine) { m.FastBoot, m.Purpose = tf.BoolValue(true), tf.StringValue("tests") }, false},
		"another key":             {func(m *machine) { m.SSHKeys = listOf([]string{"ssh-ed25519 AAAA"}) }, true},
		"no more user data":       {func(m *machine) { m.UserData = tf.StringNull() }, true},
		"the same keys in a file": {func(m *machine) { m.SSHKeys = listOf([]string{"ssh-rsa AAAA2 bob\r\nssh-rsa AAAA1"}) }, false},
		"a key with options":      {func(m *machine) { m.SSHKeys = listOf([]string{"restrict ssh-rsa AAAA1", "ssh-rsa AAAA2"}) }, true},
		"keys not yet known":      {func(m *machine) { m.SSHKeys = tf.ListUnknown(tf.StringType) }, true},
		"a final newline":         {func(m *machine) { m.UserData = tf.StringValue("#cloud-config\r\n") }, false},
		"a dropped setting":       {func(m *machine) { m.Without = listOf([]string{"mirror"}) }, true},
		"a dropped fast boot":     {func(m *machine) { m.Without = listOf([]string{"fast_boot"}) }, false},
		"user data not yet known": {func(m *machine) { m.UserData = tf.StringUnknown() }, true},
	} {
		planned, imported := stored, stored
		c.change(&planned)
		imported.Imported = tf.BoolValue(true)
		if changed := stored.replacedBy(planned); len(changed) > 0 != c.replaces {
			t.Errorf("%s: it is replaced for %v", name, changed)
		}
		if changed := imported.replacedBy(planned); len(changed) > 0 {
			t.Errorf("%s: an imported machine is replaced for %v", name, changed)
		}
		if isSame := planned.key() == stored.key(); isSame == c.replaces {
			t.Errorf("%s: that the key stays is %v", name, isSame)
		}
	}
}

func TestKeepingReplacedUserDataErasesNoMachine(t *testing.T) {
	adds := machine{UserData: tf.StringValue("#cloud-config")}
	replaces := adds
	replaces.Without = listOf([]string{"user_data"})
	if changed := adds.replacedBy(replaces); len(changed) > 0 {
		t.Errorf("the machine is replaced for %v", changed)
	}
	if changed := replaces.replacedBy(adds); len(changed) == 0 {
		t.Error("the machine stays without the preset's user data")
	}
	if changed := (machine{}).replacedBy(machine{Without: replaces.Without}); len(changed) == 0 {
		t.Error("the machine keeps the preset's user data")
	}
	err := replaces.request().Install.Settings.CheckWithout(replaces.dropped())
	if err != nil {
		t.Error(err)
	}
}

func TestFalseCountsOnlyForANewMachine(t *testing.T) {
	unset := machine{}
	explicit := machine{Mirror: tf.BoolValue(false)}
	if changed := unset.replacedBy(explicit); len(changed) > 0 {
		t.Errorf("the machine is replaced for %v", changed)
	}
	if unset.key() == explicit.key() {
		t.Error("an apply with mirror = false would take over a machine that has the preset's mirror")
	}
}
