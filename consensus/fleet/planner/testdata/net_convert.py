"""Runs `cloud-init devel net-convert` for each folder that is named, in one process.

FOLDER/network-config is converted into FOLDER/RENDERER for each renderer. The agent's repair then runs on the results.
"""
import os
import sys

sys.path.append("../../../agent/install")

import seed_network
from cloudinit import util, version
from cloudinit.cmd.devel import net_convert

DISTROS = {"netplan": "ubuntu", "eni": "debian", "sysconfig": "rocky", "network-manager": "fedora", "networkd": "arch"}

# The renderer for networkd gives its files to another user, which needs root.
util.chownbyname = lambda *args: None

seed_network.nmcli = lambda *args: False
KEYFILES, IFCFG_FILES = seed_network.KEYFILES, seed_network.IFCFG_FILES
print("cloud-init", version.__VERSION__)

for folder in sys.argv[1:]:
    with open(folder + "/network-config") as f:
        config = f.read()
    for renderer, distro in DISTROS.items():
        args = ["-p", folder + "/network-config", "-k", "yaml", "-D", distro, "-O", renderer, "-d", folder + "/" + renderer]
        net_convert.handle_args(net_convert.NAME, net_convert.get_parser().parse_args(args))
        seed_network.KEYFILES = folder + "/" + renderer + KEYFILES
        seed_network.IFCFG_FILES = folder + "/" + renderer + IFCFG_FILES
        seed_network.repair(config)
    os.chmod(folder + "/netplan/etc/netplan/50-cloud-init.yaml", 0o600)  # or netplan warns
