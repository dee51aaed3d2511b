package lab

import (
	"bytes"
	"crypto/rand"
	"encoding/csv"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
)

var factoryUsers = map[string]string{bmcsim.Dell: "root", bmcsim.HPE: "Administrator", bmcsim.Lenovo: "USERID", bmcsim.Supermicro: "ADMIN"}

// FactoryFresh turns a machine's BMC into one of four vendors' as it is delivered: with its own password,
// with IPMI off, and with PXE off except on a Supermicro. With a postTime, every other Dell also has PXE pending
// without a job.
func FactoryFresh(number int, postTime time.Duration, config bmcsim.Config) bmcsim.Config {
	vendors := bmcsim.Vendors()
	config.Vendor = vendors[number%len(vendors)]
	config.Model += "-" + config.Vendor
	config.User = factoryUsers[config.Vendor]
	config.Password = rand.Text()[:10]
	config.BMCMAC = fmt.Sprintf("52:54:0c:77:%02x:%02x", byte(number>>8), byte(number))
	config.MustChangePassword = config.Vendor == bmcsim.Lenovo || number%8 == 0 // and every other Dell
	config.IPMIOff = true
	config.PXEOff = config.Vendor != bmcsim.Supermicro
	config.POSTTime = postTime
	config.PXEPending = postTime > 0 && number%8 == 0
	return config
}

// WriteDeliveryList saves the BMCs' initial accounts in the rack's directory. It includes their addresses,
// because they have no DHCP leases by which to match a Lenovo.
func (b *BMCs) WriteDeliveryList(dir string) (path string, err error) {
	rows := [][]string{{"Serial Number", "BMC MAC", "BMC IP", "BMC User", "BMC Password"}}
	for _, c := range b.list() {
		rows = append(rows, c.deliveryRow)
	}
	var list bytes.Buffer
	if err := csv.NewWriter(&list).WriteAll(rows); err != nil {
		return "", err
	}
	path = filepath.Join(dir, b.site.file("delivery")+".csv")
	return path, os.WriteFile(path, list.Bytes(), 0o600)
}
