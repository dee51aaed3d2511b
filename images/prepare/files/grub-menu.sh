#!/bin/sh
# From lpmos image prepare. With this variable set, Ubuntu's menu writes to grubenv at every boot, and
# so to one disk of a mirror.
echo 'unset have_grubenv'
