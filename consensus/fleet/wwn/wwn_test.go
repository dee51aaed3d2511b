package wwn

import "testing"

var spellings = map[string][]string{
	"naa.5002538f4123abcd": {"0x5002538f4123abcd", "0X5002538F4123ABCD", "5002538F4123ABCD", "5 002538 f4123abcd", "50:02:53:8f:41:23:ab:cd",
		"35002538f4123abcd", "wwn-0x5002538f4123abcd", "/dev/disk/by-id/scsi-35002538f4123abcd", "/dev/disk/by-id/dm-uuid-mpath-35002538f4123abcd"},
	"naa.3002538f4123abcd":                      {"3002538f4123abcd", "33002538f4123abcd"},
	"0x5000c50100000001":                        {"naa.5000c50100000001"},
	"naa.6d0946606f1b2c002a3b4c5d6e7f8091":      {"0x6d0946606f1b2c002a3b4c5d6e7f8091", "36d0946606f1b2c002a3b4c5d6e7f8091"},
	"eui.0025385b71b00001":                      {"002538 5b71b00001", "nvme-eui.0025385b71b00001", "20025385b71b00001"},
	"uuid.0a1b2c3d-1111-2222-3333-444455556666": {"0A1B2C3D-1111-2222-3333-444455556666"},
	"": {"", "0x", "0x6d0946606f1b2c00", "45002538f4123abcd", "/dev/disk/by-id/wwn-0x5002538f4123abcd-part1"},
}

func TestEachSpellingNamesItsDiskAndNoOther(t *testing.T) {
	t.Parallel()
	for meant, texts := range spellings {
		for _, typed := range texts {
			for reported := range spellings {
				want := reported == meant && meant != ""
				if Same(reported, typed) != want {
					t.Errorf("%q names %q: want %t", typed, reported, want)
				}
			}
		}
	}
}

func FuzzDigits(f *testing.F) {
	for reported := range spellings {
		f.Add(reported)
	}
	f.Fuzz(func(t *testing.T, text string) {
		digits := Digits(text)
		if digits != "" && (!Same("naa."+digits, text) || !Resembles(text)) {
			t.Errorf("%q has the digits %q", text, digits)
		}
	})
}
