package install

import (
	_ "embed" // for the script
	"fmt"

	"github.com/lpmos/lpmos/agent/wire"
)

// reporter is in Python because that is the only HTTP client on every OS with cloud-init.
//
//go:embed seed_report.py
var reporter string

const (
	// reporterDir is outside cloud-init's directories, because user data may remove cloud-init and then reboot.
	reporterDir = "/var/lib/lpmos-first-boot"
	// reportedMarker keeps later boots from installing the reporter again.
	reportedMarker = "/var/lib/cloud/instance/lpmos-reported"
)

// reportParts start the reporter twice, because user data can disable either kind of part. The boot hook also runs
// before slow package installs, and again after a reboot on an OS without systemd.
func reportParts(instance string, urls []string) string {
	script := reportScript(instance, urls)
	return mimePart("text/cloud-boothook", "lpmos-up-early", "#cloud-boothook\n"+script) +
		mimePart("text/x-shellscript", "lpmos-up", script)
}

// reportScript starts the reporter in the background, unless it is running or done. It never fails the boot.
//
// With a unit of its own, the reporter outlives cloud-init's units, and is stopped before the network at a power-off.
// The unit runs the interpreter, because SELinux does not let systemd execute a file in /var/lib.
func reportScript(instance string, urls []string) string {
	settings := fmt.Sprintf("INSTANCE = %s\nURLS = %s\nSTARTED = %q\nMAX_MODULES = %d\nMAX_NAME = %d\n",
		quote(instance), quoteAll(urls), wire.StartedSuffix, wire.MaxFailedModules, wire.MaxModuleNameBytes)
	settings += fmt.Sprintf("DIR = %q\nDONE = %q\nUNIT = %q\n", reporterDir, reportedMarker, wire.ReportUnit)
	return `#!/bin/sh
[ ! -e ` + reportedMarker + ` ] || exit 0
dir=` + reporterDir + `
unit=` + wire.ReportUnit + `
python=$(command -v python3 || ` + cloudInitPython + `)
mkdir -p -m 700 $dir
cat >$dir/new <<'EOF' && mv $dir/new $dir/report.py
` + settings + reporter + `EOF
if [ -d /run/systemd/system ]; then
  [ -s /etc/systemd/system/$unit ] || cat >/etc/systemd/system/$unit <<EOF
[Unit]
Description=Report the first boot to LPMOS
After=network.target
ConditionPathExists=$dir/report.py
[Service]
ExecStart=$python $dir/report.py
KillMode=mixed
[Install]
WantedBy=multi-user.target
EOF
  systemctl --quiet --no-reload enable $unit && systemctl --no-block start $unit 2>/dev/null && exit 0
fi
$python $dir/report.py </dev/null >/dev/null 2>&1 &
`
}
