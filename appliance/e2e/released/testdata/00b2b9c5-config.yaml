# (LPMOS_REGION, --region)
region: "dc1"
# (LPMOS_NAME, --name)
name: "n1"
# (LPMOS_DATA_DIR, --data-dir)
data_dir: "/var/lib/lpmos"
# (LPMOS_USER, --user)
user: ""
# (LPMOS_LISTEN, --listen)
listen: "127.0.0.1:8080"
# (LPMOS_TLS_CERT, --tls-cert)
tls_cert: ""
# (LPMOS_TLS_KEY, --tls-key)
tls_key: ""
# (LPMOS_HOSTS, --hosts)
hosts: []
# (LPMOS_PUBLIC_URL, --public-url)
public_url: ""
# (LPMOS_TRUSTED_PROXIES, --trusted-proxies)
trusted_proxies: []
# (LPMOS_CLUSTER_LISTEN, --cluster-listen)
cluster_listen: "127.0.0.1:4747"
# (LPMOS_CLUSTER_ADDRESS, --cluster-address)
cluster_address: ""
# (LPMOS_ELECTION_TIMEOUT, --election-timeout)
election_timeout: 500ms
# (LPMOS_BOOT_PORT, --boot-port)
boot_port: 80
# (LPMOS_INTERFACES, --interface)
interfaces: []
# interfaces:
#   - name: eno2
#     mode: dhcp
#     range: 10.0.0.100-10.0.0.199
#     router: 10.0.0.1
#     dns: [10.0.0.1]
#     ipv6: [2001:db8:1::/64]
#     domain: rack.example
#     search: [rack.example, example]
#     ntp: [10.0.0.1]
#     routes: [10.8.0.0/16 via 10.0.0.254]
#     mtu: 1500
#     options: {150: "ip:10.0.0.1", 224: "text:rack 7"}
#     lease_time: 1h
#     permanent_lease_time: 7d
#     only_listed: false
#     next_server: 10.0.0.9
#     boot_file: boot.img
#     uplink_limit: 0
#     beside_other_server: false
#     no_probe: false
#     networks:
#       - network: 10.9.0.0/24
#         range: 10.9.0.100-10.9.0.199
#         router: 10.9.0.1
#         relays: [10.9.0.2, 10.9.0.3]
#   - name: eno3
#     mode: proxy
# (LPMOS_RESERVATIONS, --reservations)
reservations: []
# reservations:
#   - machine: 52:54:00:12:34:56
#     address: 10.0.0.50
# (LPMOS_KERNEL_ARGS, --kernel-args)
kernel_args: ""
# (LPMOS_UEFI_LOADER, --uefi-loader)
uefi_loader: "auto"
# (LPMOS_HTTPS_BOOT, --https-boot)
https_boot: "off"
# (LPMOS_RELEASE_AFTER, --release-after)
release_after: 10m
# (LPMOS_NO_ROUTER_ADVERTISEMENT, --no-router-advertisement)
no_router_advertisement: false
# (LPMOS_TFTP_SINGLE_PORT, --tftp-single-port)
tftp_single_port: false
# (LPMOS_COPY_LIMIT, --copy-limit)
copy_limit: 100
# (LPMOS_SEND_LIMIT, --send-limit)
send_limit: 0
# (LPMOS_NO_SHARING, --no-sharing)
no_sharing: false
# (LPMOS_FETCH_FROM, --fetch-from)
fetch_from: []
# (LPMOS_CATALOG, --catalog)
catalog: ""
# (LPMOS_CATALOG_MIRROR, --catalog-mirror)
catalog_mirror: ""
# (LPMOS_LOG_LEVEL, --log-level)
log_level: "info"
# (LPMOS_LOG_FORMAT, --log-format)
log_format: "text"
# (LPMOS_UI_DIR, --ui-dir)
ui_dir: ""
