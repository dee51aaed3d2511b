# yaml-language-server: $schema=../../site.schema.json

# Keys that begin with x- are ignored, so they can hold what several machines share.
x-network: &network
  gateway: 10.0.7.1
  dns: [10.0.0.53]

machines:
  - name: web-01
    <<: *network
    macs: ["52:54:00:07:00:01"]
    address: 10.0.7.11/24
    preset: web
    labels: {rack: a07, unit: 11, role: web}
    bmc: 10.0.9.11
  - name: web-02
    <<: *network
    macs: ["52:54:00:07:00:02"]
    address: 10.0.7.12/24
    preset: web
    out_of_service: waits for a new fan
    labels: {rack: a07, unit: 12, role: web}
    bmc: 10.0.9.12
  - name: db-1
    <<: *network
    serial: CZ2D1X0ABC
    address: 10.0.7.21/24
    preset: db
    protected: true
    labels: {rack: a07, unit: 21, role: db}
    bmc: 10.0.9.21
    bmc_user: admin
    bmc_password: {env: DB1_BMC_PASSWORD}
