package config

import (
	"reflect"
	"strings"
	"testing"
	"time"
)

func TestParseMachineOptions(t *testing.T) {
	t.Parallel()
	o, err := ParseMachineOptions(map[string]string{"mtu": "9000", "ntp": "10.0.0.1+10.0.0.2", "lease_time": "5m", "option.224": "text:a,b"})
	if err != nil || o.MTU != 9000 || len(o.NTP) != 2 || o.LeaseTime != 5*time.Minute || string(o.Custom[224]) != "a,b" {
		t.Errorf("%+v, %v", o, err)
	}
	for pair, want := range map[string]string{
		"address=10.0.0.5": "valid options are domain, ", "options=1": "unknown DHCP option", "option.043=u8:1": "unknown DHCP option",
		"mtu=big": "mtu: ", "mtu=5": "576", "boot_file=a": "requires next_server", "option.67=text:a": "set by boot_file",
	} {
		key, value, _ := strings.Cut(pair, "=")
		if _, err := ParseMachineOptions(map[string]string{key: value}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", pair, err, want)
		}
	}
}

func TestAReservationsOptionsMeanTheSameInARecord(t *testing.T) {
	t.Parallel()
	r := Reservation{NetworkOptions: NetworkOptions{Domain: "lab.example", Search: []string{"a.example", "b.example"}, NTP: []string{"10.0.0.1"},
		Routes: []string{"10.8.0.0/16 via 10.0.0.254"}, MTU: 9000, Options: map[int]string{43: "text:a+b "}, LeaseTime: "5m", NextServer: "10.0.0.9", BootFile: "a.efi"}}
	want, err := r.netboot()
	if err != nil {
		t.Fatal(err)
	}
	if got, err := ParseMachineOptions(r.MachineOptions()); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

func FuzzParseMachineOptions(f *testing.F) {
	f.Add("router", "10.0.0.1+10.0.0.2")
	f.Add("hostname", "web-1")
	f.Add("routes", "10.8.0.0/16 via 10.77.0.254")
	f.Add("option.150", "ip:10.0.0.1+10.0.0.2")
	f.Add("next_server", "10.0.0.9")
	f.Fuzz(func(t *testing.T, key, value string) {
		o, err := ParseMachineOptions(map[string]string{key: value})
		if err == nil && o.NextServer.IsValid() && key != "next_server" {
			t.Errorf("%q names a next server", key)
		}
	})
}
