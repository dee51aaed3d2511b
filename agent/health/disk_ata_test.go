package health

import (
	"encoding/binary"
	"encoding/json"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

// The flags of a statistic.
const (
	supported  = 1 << 63
	given      = supported | 1<<62
	normalized = given | 1<<61
)

type (
	pages = map[byte][]byte
	marks = map[byte]byte
)

func statisticsPage(number byte, offset int, entry uint64) []byte {
	page := make([]byte, 512)
	page[0], page[2] = 1, number
	binary.LittleEndian.PutUint64(page[offset:], entry)
	return page
}

// errorsAndWear are the two pages that nearly every SSD with statistics has.
func errorsAndWear(errors, used uint64) pages {
	return pages{4: statisticsPage(4, 0x08, errors), 7: statisticsPage(7, 0x08, used)}
}

func TestGradesAndFiguresOfATADisks(t *testing.T) {
	const good, bad, unknown = wire.GradeGood, wire.GradeBad, wire.GradeUnknown
	const readLogExt, smartReadLog, smartReadData = 0x2f, 0xd5, 0xd0
	ssd, sound, worn := ssdOnHBA, errorsAndWear(given, given|20), errorsAndWear(given, given|140)
	for name, c := range map[string]struct {
		disk  wire.Disk
		fake  *fakeDisk
		grade wire.Grade
		says  string // a part of the reading as JSON
	}{
		"some wear":             {ssd, &fakeDisk{statistics: sound}, good, `"percent_used":20,"media_errors":0`},
		"nearly worn":           {ssd, &fakeDisk{statistics: errorsAndWear(given, given|99)}, good, `"percent_used":99`},
		"worn":                  {ssd, &fakeDisk{statistics: errorsAndWear(given, given|100)}, bad, wornOut},
		"errors":                {hardDisk, &fakeDisk{statistics: errorsAndWear(given|12, 0)}, bad, "12 media errors"},
		"figures are not valid": {ssd, &fakeDisk{statistics: errorsAndWear(supported|9, supported|200), attributes: raw{5: 0}}, good, `"good","bad_sectors":0}`},
		"a count of all ones":   {hardDisk, &fakeDisk{statistics: errorsAndWear(given|0xffffffff, 0), attributes: raw{5: 0}}, good, `"good","bad_sectors":0}`},
		"reallocated":           {hardDisk, &fakeDisk{statistics: pages{3: statisticsPage(3, 0x20, given|16)}}, bad, "replaced 16 bad sectors"},
		"to be reallocated":     {hardDisk, &fakeDisk{statistics: pages{3: statisticsPage(3, 0x38, given|8)}}, bad, "cannot read 8 sectors"},
		"hours and heat": {hardDisk, &fakeDisk{statistics: pages{1: statisticsPage(1, 0x10, given|700), 5: statisticsPage(5, 0x08, given|33)}, attributes: raw{9: 42000}},
			good, `"celsius":33,"power_on_hours":700}`},
		"a century of hours": {ssd, &fakeDisk{attributes: raw{9: 900000}}, good, `"good"}`},

		"only by SMART READ LOG":  {ssd, &fakeDisk{statistics: worn, refuses: []byte{readLogExt}}, bad, `"percent_used":140`},
		"only by READ LOG EXT":    {ssd, &fakeDisk{statistics: worn, refuses: []byte{smartReadLog}}, bad, `"percent_used":140`},
		"by neither":              {ssd, &fakeDisk{statistics: worn, attributes: raw{5: 0}, refuses: []byte{readLogExt, smartReadLog}}, unknown, "cannot read device statistics"},
		"with SMART off":          {ssd, &fakeDisk{statistics: worn, smartOff: true}, bad, wornOut},
		"without a directory":     {ssd, &fakeDisk{model: "INTEL SSDSA2CW080G3", statistics: worn, hangs: true}, bad, wornOut},
		"no log is safe":          {ssd, &fakeDisk{model: "SATADOM-ML 3ME", attributes: raw{5: 0}, hangs: true}, good, ""},
		"a refused page":          {ssd, &fakeDisk{statistics: pages{4: sound[4], 7: nil}}, unknown, "cannot read device statistics"},
		"another page":            {ssd, &fakeDisk{statistics: pages{4: sound[4], 7: sound[4]}}, unknown, "unexpected response for page 7"},
		"an empty page":           {ssd, &fakeDisk{statistics: pages{4: sound[4], 7: {}}}, good, ""},
		"an empty list":           {ssd, &fakeDisk{statistics: pages{0: {}}, attributes: raw{5: 0}}, unknown, "invalid page list"},
		"attributes are refused":  {ssd, &fakeDisk{statistics: sound, refuses: []byte{smartReadData}}, unknown, "cannot read SMART attributes"},
		"attributes are all zero": {hardDisk, &fakeDisk{}, unknown, "no error counters"},

		"a normalized count":     {hardDisk, &fakeDisk{statistics: pages{3: statisticsPage(3, 0x20, normalized|200)}, attributes: raw{5: 0}}, good, `"bad_sectors":0`},
		"normalized errors":      {ssd, &fakeDisk{statistics: errorsAndWear(normalized|100, 0), attributes: raw{5: 0}}, good, ""},
		"normalized wear":        {ssd, &fakeDisk{statistics: errorsAndWear(given, normalized|100)}, bad, wornOut},
		"a hard disk's wear":     {hardDisk, &fakeDisk{statistics: worn}, good, `"good","media_errors":0}`},
		"flash that rotates":     {ssd, &fakeDisk{statistics: worn, rpm: 7200}, good, ""},
		"statistics against 187": {ssd, &fakeDisk{statistics: errorsAndWear(given|880481, 0), attributes: raw{187: 0}}, unknown, `report 880481"}`},
		"statistics against 5":   {hardDisk, &fakeDisk{statistics: pages{3: statisticsPage(3, 0x20, given|200)}, attributes: raw{5: 0}}, unknown, "inconsistent counters"},
		"statistics against 197": {hardDisk, &fakeDisk{statistics: pages{3: statisticsPage(3, 0x38, given|8)}, attributes: raw{197: 0}}, unknown, "inconsistent counters"},
		"both count errors":      {ssd, &fakeDisk{statistics: errorsAndWear(given|9, 0), attributes: raw{187: 4}}, bad, "9 media errors"},
		"worn, with a conflict":  {ssd, &fakeDisk{statistics: worn, attributes: raw{187: 4}}, bad, wornOut},

		"255 alone":              {ssd, &fakeDisk{statistics: errorsAndWear(given, given|255)}, unknown, `regardless of actual wear","media_errors":0}`},
		"255 on a young disk":    {ssd, &fakeDisk{model: "INTEL SSD", statistics: errorsAndWear(given, given|255), attributes: raw{233: 0}, marks: marks{233: 97}}, good, `"percent_used":3,`},
		"255 on a worn disk":     {ssd, &fakeDisk{model: "INTEL SSD", statistics: errorsAndWear(given, given|255), attributes: raw{233: 0}, marks: marks{233: 1}}, bad, wornOut},
		"wear by its maker":      {ssd, &fakeDisk{model: "Samsung SSD", attributes: raw{177: 900}, marks: marks{177: 60}}, good, `"percent_used":40`},
		"no life is left":        {ssd, &fakeDisk{model: "Micron_SSD", attributes: raw{202: 100}, marks: marks{202: 0}}, bad, wornOut},
		"another maker's 233":    {ssd, &fakeDisk{attributes: raw{233: 5000}, marks: marks{233: 0}}, good, `"good"}`},
		"the standard's wear":    {ssd, &fakeDisk{model: "Samsung SSD", statistics: sound, attributes: raw{177: 900}, marks: marks{177: 60}}, good, `"percent_used":20`},
		"a rate in 187":          {ssd, &fakeDisk{model: "INTEL SSD", statistics: sound, attributes: raw{187: 5_000_000}, marks: marks{187: 111}}, good, `"media_errors":0`},
		"a rate in 198":          {ssd, &fakeDisk{attributes: raw{198: 4000}, marks: marks{198: 119}}, good, ""},
		"GiB in 198":             {ssd, &fakeDisk{model: "OCZ INTREPID 3600", attributes: raw{198: 31000}}, good, ""},
		"197 flips":              {ssd, &fakeDisk{model: "CT500MX500SSD1", statistics: sound, attributes: raw{197: 1}}, good, ""},
		"197 does more":          {ssd, &fakeDisk{model: "CT500MX500SSD1", statistics: sound, attributes: raw{197: 30}}, unknown, "attribute 197 is 30"},
		"197 of a known maker":   {ssd, &fakeDisk{model: "INTEL SSD", statistics: sound, attributes: raw{197: 2}}, bad, "cannot read 2 sectors"},
		"198 of any other":       {ssd, &fakeDisk{statistics: sound, attributes: raw{198: 6}}, unknown, "attribute 198 is 6"},
		"187 alone":              {ssd, &fakeDisk{attributes: raw{187: 6}}, bad, "6 media errors"},
		"187 against statistics": {ssd, &fakeDisk{statistics: sound, attributes: raw{187: 6}}, unknown, `187 is 6, but the device statistics report 0","percent_used":20}`},
		"187 of a hard disk":     {hardDisk, &fakeDisk{statistics: errorsAndWear(given, 0), attributes: raw{187: 6}}, bad, "6 media errors"},
		"several numbers in 197": {hardDisk, &fakeDisk{attributes: raw{197: 90 << 16}}, unknown, "attribute 197"},
		"very many are pending":  {hardDisk, &fakeDisk{attributes: raw{197: 100_000}, marks: marks{197: 2}}, bad, "cannot read 100000 sectors"},
	} {
		c.fake.isATA, c.fake.status = true, 0xc24f00
		got := read(t.Context(), readerOf(t, map[string]*fakeDisk{c.disk.Name: c.fake}), c.disk)[0]
		text, _ := json.Marshal(got)
		if got.Grade != c.grade || !strings.Contains(string(text), c.says) {
			t.Errorf("%s: got %s, want %s with %s", name, text, c.grade, c.says)
		}
	}
}
