# yaml-language-server: $schema=../site.schema.json
#
# What all racks share. Their machines are in racks/.
# lpmos apply -f docs/examples/site --dry-run shows what this site would change.

policy:
  approval_cap: 20

images:
  # lpmos export adds the build and the digest, which pin it.
  - name: debian-13
    catalog: debian-13

presets:
  - name: web
    default: true
    image: debian-13
    ssh_keys: &team
      - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEB replace-me@example.org
    # User data that has secrets belongs in a file that git ignores: user_data_from: {file: secrets/web.yaml}
    user_data: |
      #cloud-config
      packages:
        - nginx
  - name: db
    image: debian-13
    ssh_keys: *team
    network:
      static: true

profiles:
  - name: shell
    kind: script
    text: The prompt of iPXE
    erases: false
    script: |
      #!ipxe
      shell

expectations:
  - name: db
    select: role=db
    expect: memory=256G nvme=2

bmc_networks:
  - network: 10.0.9.0/24
    user: lpmos
    password: {env: BMC_PASSWORD}

webhooks:
  - name: chat
    url: {env: CHAT_URL}
    secret: {env: CHAT_SECRET}
    events: [failures, batches]
