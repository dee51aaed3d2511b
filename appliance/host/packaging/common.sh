#!/bin/sh
# The start of every maintainer script. dpkg passes a word as $1, and rpm the number of versions that remain.
set -e

# A running service with DynamicUser=yes must not pass for an account.
export SYSTEMD_NSS_DYNAMIC_BYPASS=1

booted() { [ -d /run/systemd/system ]; }

# A node that was set up with lpmos unit is not the package's to restart, stop or delete.
set_up_by_hand() {
  grep -qs '^ExecStart=' /etc/systemd/system/lpmos.service &&
    ! grep -q '^ExecStart=/usr/bin/lpmos ' /etc/systemd/system/lpmos.service
}

