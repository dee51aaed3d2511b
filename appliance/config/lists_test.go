package config

import (
	"reflect"
	"strings"
	"testing"
)

func TestListsTakeACommaOrAPlus(t *testing.T) {
	t.Parallel()
	const options = "ntp=10.0.0.5|10.0.0.6,search=a.example|b.example,routes=10.8.0.0/16 via 10.0.0.7|10.7.0.0/16 via 10.0.0.8,option.4=ip:10.0.0.1|10.0.0.2,mtu=1400"
	parse := func(separator string) (c Config) {
		with := func(s string) string { return strings.ReplaceAll(s, "|", separator) }
		if err := setInterfaces(&c, with("a,mode=proxy,router=10.0.0.1|10.0.0.2,dns=10.0.0.3|10.0.0.4,"+options+",network=10.9.0.0/24,relays=10.9.0.1|10.9.0.2")); err != nil {
			t.Fatal(err)
		}
		if err := setReservations(&c, with("S1=10.0.0.50,"+options+",S2=10.0.0.51")); err != nil {
			t.Fatal(err)
		}
		return c
	}
	flags := parse("+")
	if commas := parse(","); !reflect.DeepEqual(commas, flags) {
		t.Errorf("flags with commas: got %+v, want %+v", commas, flags)
	}
	want, err := flags.Reservations[0].netboot()
	if err != nil || len(want.NTP) != 2 || len(want.Search) != 2 || len(want.Routes) != 2 || len(want.Custom[4]) != 8 {
		t.Fatalf("%+v, %v", want, err)
	}

	for _, separator := range []string{"+", ",", ", "} {
		record, file := map[string]string{}, "reservations:\n  - machine: S1\n    address: 10.0.0.50\n"
		for setting := range strings.SplitSeq(options, ",") {
			key, value, _ := strings.Cut(strings.ReplaceAll(setting, "|", separator), "=")
			record[key] = value
			if key == "option.4" {
				key, value = "options", `{4: "`+value+`"}`
			}
			file += "    " + key + ": " + value + "\n"
		}
		if got, err := ParseMachineOptions(record); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("a record with %q: got %+v, %v", separator, got, err)
		}
		c, _, err := Load(write(t, file), none, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := c.Reservations[0].netboot(); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("a file with %q: got %+v, %v", separator, got, err)
		}
	}
}

func TestOnlyAListContinuesAfterAComma(t *testing.T) {
	t.Parallel()
	for _, flag := range []string{"a,search=a.example,noprobe", "a,next_server=10.0.0.1,10.0.0.2", "a,option.224=text:a,b.c", "a,10.0.0.1"} {
		if err := setInterfaces(new(Config), flag); err == nil || !strings.Contains(err.Error(), "unknown interface setting") {
			t.Errorf("%s: got %v", flag, err)
		}
	}
	for key, value := range map[string]string{"ntp": "10.0.0.1;10.0.0.2", "option.4": "ip:10.0.0.1;10.0.0.2"} {
		if _, err := ParseMachineOptions(map[string]string{key: value}); err == nil || !strings.Contains(err.Error(), "a comma or a plus") {
			t.Errorf("%s=%s: got %v", key, value, err)
		}
	}
}
