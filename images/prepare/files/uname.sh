#!/bin/sh
# Shows a script the image's kernel release, so that it does not fetch headers or build modules for the host's.
host=$(/bin/uname -r)
text=$(/bin/uname "$@") || exit
case $text in
*"$host"*) text=${text%%"$host"*}${LPMOS_KERNEL:-$host}${text#*"$host"} ;;
esac
printf '%s\n' "$text"
