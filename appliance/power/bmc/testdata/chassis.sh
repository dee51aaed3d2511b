#!/bin/sh
# The machine behind ipmi_sim. "set NAME VALUE" and "get NAME" use the file NAME.
case $1 in
set) echo "$3" >"$2" ;;
get) echo "$2:$(cat "$2")" ;;
esac
