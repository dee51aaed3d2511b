"""Runs `cloud-init devel net-convert` for each folder that is named, in one process.

FOLDER/network-config is converted into FOLDER/RENDERER for each renderer.
"""
import os
import sys

from cloudinit import util
from cloudinit.cmd.devel import net_convert

DISTROS = {"netplan": "ubuntu", "eni": "debian", "sysconfig": "rocky", "network-manager": "fedora", "networkd": "arch"}

# The renderer for networkd gives its files to another user, which needs root.
util.chownbyname = lambda *args: None

for folder in sys.argv[1:]:
    for renderer, distro in DISTROS.items():
        args = ["-p", folder + "/network-config", "-k", "yaml", "-D", distro, "-O", renderer, "-d", folder + "/" + renderer]
        net_convert.handle_args(net_convert.NAME, net_convert.get_parser().parse_args(args))
    os.chmod(folder + "/netplan/etc/netplan/50-cloud-init.yaml", 0o600)  # or netplan warns
