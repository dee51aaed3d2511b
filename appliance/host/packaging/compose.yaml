# An LPMOS node. Load the container image, then set the interface in a .env file in this directory:
#   LPMOS_INTERFACES=eno2,mode=proxy
# For details, see "Run a node in a container" in the manual.
name: lpmos
services:
  lpmos:
    image: "@IMAGE@"
    pull_policy: never
    container_name: lpmos
    restart: unless-stopped
    # DHCP broadcasts do not reach a container's own network.
    network_mode: host
    env_file: .env
    volumes:
      - data:/var/lib/lpmos
    read_only: true
    tmpfs: [/tmp]
    security_opt: ["no-new-privileges:true"]
    cap_drop: [ALL]
    # The node keeps the first two. With the others it hands the volume to its user and drops root.
    cap_add: [NET_BIND_SERVICE, NET_RAW, CHOWN, DAC_OVERRIDE, FOWNER, SETGID, SETPCAP, SETUID]
    healthcheck:
      test: [CMD, lpmos, status]
volumes:
  data:
