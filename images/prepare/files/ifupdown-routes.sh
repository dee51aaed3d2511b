#!/bin/sh
# From lpmos image prepare. cloud-init adds all routes of an interface right after its first address, names no device,
# and ignores errors. That loses IPv6 routes and on-link gateways. So they are added again after each address.
file=/etc/network/interfaces.d/50-cloud-init
[ -f $file ] || exit 0
awk -v name="$IFACE" '
  $1 == "iface" { own = ($2 == name) }
  own && $1 == "post-up" && / route add / {
    $1 = ""
    sub(/\|\| true$/, "")
    sub(/ ::\/64 /, " ::/0 ") # the default route, as cloud-init 22.4 writes it
    print $0, "dev", name
  }
' $file | sh 2>/dev/null
exit 0 # a route exists already, or has to wait for the next address
