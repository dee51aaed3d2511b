#!/bin/sh
(
@BOOT_ORDER@
)

# The network settings that answer.toml cannot express.
set -e
{{network:proxmox-script}}

# The installed OS reports its first boot and its SSH host keys. It gives up after a day at most.
@REPORT@
systemctl start --no-block lpmos-up
