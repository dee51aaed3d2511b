# promtool test rules alerts_test.yml
# Each alert is silent after 20 minutes and fires after 30, unless it waits for a day.
rule_files: [alerts.yml]
tests:
  - interval: 1m
    input_series:
      - series: up{job="lpmos", cluster="dc1", instance="n1"}
        values: 1x17 0x2 1 0x20
    alert_rule_test:
      - {alertname: LPMOSNodeDown, eval_time: 20m, exp_alerts: []}
      - alertname: LPMOSNodeDown
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical, job: lpmos, cluster: dc1, instance: n1}
            exp_annotations: {summary: "Cannot scrape n1. Check the service, and whether the token has expired."}

  - interval: 1m
    input_series:
      - series: lpmos_service_up{instance="n1", service="network", subject="eno2"}
        values: 1x20 0x20
      - series: lpmos_service_alarm{instance="n1", service="network", subject="eno2"}
        values: 0x20 1x20
      - series: lpmos_service_up{instance="n1", service="disk"}
        values: 1x40
      - series: lpmos_service_alarm{instance="n1", service="disk"}
        values: 0x20 1x20
    alert_rule_test:
      - {alertname: LPMOSServiceDown, eval_time: 20m, exp_alerts: []}
      - {alertname: LPMOSServiceAlarm, eval_time: 20m, exp_alerts: []}
      - alertname: LPMOSServiceDown
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical, instance: n1, service: network, subject: eno2}
            exp_annotations: {summary: "On n1, network eno2 is down. Run lpmos status there for the fix."}
      - alertname: LPMOSServiceAlarm
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, instance: n1, service: disk}
            exp_annotations: {summary: "n1 has a disk alarm. Run lpmos status there for the fix."}

  - interval: 1m
    input_series:
      - series: lpmos_raft_quorum{job="lpmos", cluster="dc1", instance="n1"}
        values: 1x19 0 1 0x20
    alert_rule_test:
      - {alertname: LPMOSNoMajority, eval_time: 20m, exp_alerts: []}
      - alertname: LPMOSNoMajority
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical, job: lpmos, cluster: dc1, instance: n1}
            exp_annotations: {summary: "n1 is disconnected, so no install can start there. Check its WAN link, and run lpmos status on it."}

  - interval: 1m
    input_series:
      - series: lpmos_raft_peer_reachable{cluster="dc1", instance="n1", name="n3"}
        values: 1x17 0x20
      - series: lpmos_raft_peer_reachable{cluster="dc1", instance="n2", name="n3"}
        values: 1x40
    alert_rule_test:
      - {alertname: LPMOSPeerUnreachable, eval_time: 20m, exp_alerts: []}
      - alertname: LPMOSPeerUnreachable
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: dc1, name: n3}
            exp_annotations: {summary: "Another node cannot reach n3. Run lpmos node list."}

  - interval: 5m
    input_series:
      - series: lpmos_raft_quorum{cluster="dc1", instance="n1"}
        values: 1x320
      - series: lpmos_raft_peer_reachable{cluster="dc1", instance="n1", name="n3"}
        values: 0x320
      - series: lpmos_raft_quorum{cluster="dc1", instance="n3"}
        values: 0x320
      - series: lpmos_raft_peer_reachable{cluster="dc1", instance="n3", name="n1"}
        values: 0x320
    alert_rule_test:
      - {alertname: LPMOSPeerStaysAway, eval_time: 23h, exp_alerts: []}
      - alertname: LPMOSPeerStaysAway
        eval_time: 25h
        exp_alerts:
          - exp_labels: {severity: warning, cluster: dc1, name: n3}
            exp_annotations: {summary: "n3 has been away for a day. If it is gone for good, run lpmos node remove n3."}

  - interval: 1m
    input_series:
      - series: lpmos_raft_peer_lagging{cluster="dc1", instance="n1", name="n3"}
        values: 0x17 1x20
      - series: lpmos_cluster_split{cluster="dc1", instance="n1"}
        values: 0x25 1x15
    alert_rule_test:
      - {alertname: LPMOSPeerLagging, eval_time: 20m, exp_alerts: []}
      - alertname: LPMOSPeerLagging
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: dc1, name: n3}
            exp_annotations: {summary: "n3 does not keep up with the leader. Check its WAN link and its disk."}
      - {alertname: LPMOSTwoClusters, eval_time: 20m, exp_alerts: []}
      - alertname: LPMOSTwoClusters
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: dc1}
            exp_annotations: {summary: "A recovery or restore has left two clusters running. Run lpmos status, and stop one of them."}

  - interval: 1m
    input_series:
      - series: lpmos_raft_term{job="lpmos", cluster="dc1", instance="n1"}
        values: 1x17 2+1x20
    alert_rule_test:
      - {alertname: LPMOSFrequentElections, eval_time: 20m, exp_alerts: []}
      - alertname: LPMOSFrequentElections
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: dc1}
            exp_annotations: {summary: "Elections keep being called. Check disks and links, or raise election_timeout."}

  - interval: 1m
    input_series:
      - series: lpmos_raft_peer_clock_offset_seconds{cluster="dc1", instance="n1", name="n3"}
        values: 1x20 -3x20
      - series: lpmos_raft_peer_clock_offset_seconds{cluster="dc1", instance="n2", name="n3"}
        values: 0x40
    alert_rule_test:
      - {alertname: LPMOSClocksDiffer, eval_time: 20m, exp_alerts: []}
      - alertname: LPMOSClocksDiffer
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: dc1}
            exp_annotations: {summary: "Clocks differ by more than 2 s. lpmos node list shows which is off."}

  - interval: 1m
    input_series:
      - series: lpmos_fsync_seconds_sum{job="lpmos", cluster="dc1", instance="n1"}
        values: 0+1x20 50+30x20
      - series: lpmos_fsync_seconds_count{job="lpmos", cluster="dc1", instance="n1"}
        values: 0+60x40
    alert_rule_test:
      - {alertname: LPMOSSlowDisk, eval_time: 20m, exp_alerts: []}
      - alertname: LPMOSSlowDisk
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: lpmos, cluster: dc1, instance: n1}
            exp_annotations: {summary: "Writing the log takes n1 more than 100 ms. Check the disk of data_dir."}

  - interval: 1m
    input_series:
      - series: lpmos_certificate_expiry_timestamp_seconds{cluster="dc1", instance="n1", name="n3"}
        values: 1210860x40
      - series: lpmos_certificate_expiry_timestamp_seconds{cluster="dc1", instance="n2", name="n3"}
        values: 1000x40
    alert_rule_test:
      - {alertname: LPMOSCertificateExpires, eval_time: 20m, exp_alerts: []}
      - alertname: LPMOSCertificateExpires
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: dc1, name: n3}
            exp_annotations: {summary: "n3 has not renewed its certificate. Run lpmos node renew n3."}

  - interval: 1m
    input_series:
      - series: lpmos_machines{job="lpmos", cluster="dc1", instance="n1", phase="failed"}
        values: 0x10 2x30
      - series: lpmos_machines{job="lpmos", cluster="dc1", instance="n1", phase="installed"}
        values: 9x40
    alert_rule_test:
      - {alertname: LPMOSMachinesNeedHelp, eval_time: 20m, exp_alerts: []}
      - alertname: LPMOSMachinesNeedHelp
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: dc1, phase: failed}
            exp_annotations: {summary: "There are failed machines. lpmos machine list says why."}

  - interval: 1m
    input_series:
      - series: up{job="lpmos", cluster="dc1", instance="n1"}
        values: 1x40
      - series: lpmos_netboot_events_total{job="lpmos", cluster="dc1", instance="n1", event="stall.loader-silent"}
        values: _x25 1x15
      - series: lpmos_netboot_events_total{job="lpmos", cluster="dc1", instance="n1", event="stall.not-added"}
        values: _x25 1+1x15
      - series: lpmos_netboot_events_total{job="lpmos", cluster="dc1", instance="n1", event="dhcp.drop.no address left"}
        values: 4x25 5x15
      - series: lpmos_netboot_events_total{job="lpmos", cluster="dc1", instance="n1", event="dhcp.ack"}
        values: 0+5x40
    alert_rule_test:
      - {alertname: LPMOSNetbootFails, eval_time: 20m, exp_alerts: []}
      - alertname: LPMOSNetbootFails
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: lpmos, cluster: dc1, instance: n1, event: stall.loader-silent}
            exp_annotations: {summary: "A machine could not netboot at n1 (stall.loader-silent). See the Network page."}
          - exp_labels: {severity: warning, job: lpmos, cluster: dc1, instance: n1, event: dhcp.drop.no address left}
            exp_annotations: {summary: "A machine could not netboot at n1 (dhcp.drop.no address left). See the Network page."}

  - interval: 1m
    input_series:
      - series: lpmos_disk_lost{cluster="dc1", instance="n1", machine="web-17", machine_id="m-1", serial="S123"}
        values: _x25 1x15
      - series: lpmos_disk_lost{cluster="dc1", instance="n2", machine="web-17", machine_id="m-1", serial="S123"}
        values: _x25 1x15
      - series: lpmos_storage_faults{cluster="dc1", instance="n1", machine="web-18", machine_id="m-2"}
        values: _x18 2x22
    alert_rule_test:
      - {alertname: LPMOSDiskLost, eval_time: 20m, exp_alerts: []}
      - alertname: LPMOSDiskLost
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: dc1, machine: web-17, serial: S123}
            exp_annotations: {summary: "web-17 has lost disk S123. Put in another, and run lpmos-disks replace there."}
      - {alertname: LPMOSStorageFault, eval_time: 20m, exp_alerts: []}
      - alertname: LPMOSStorageFault
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: dc1, machine: web-18}
            exp_annotations: {summary: "An array or mount of web-18 is not as planned. Run lpmos machine show web-18."}

  # The test's clock starts at 0. In dc2, one node has not heard of the backup after 40 hours.
  - interval: 5m
    input_series:
      - series: lpmos_last_backup_timestamp_seconds{cluster="dc1", instance="n1"}
        values: 0x630
      - series: lpmos_last_backup_timestamp_seconds{cluster="dc2", instance="n2"}
        values: 0x630
      - series: lpmos_last_backup_timestamp_seconds{cluster="dc2", instance="n3"}
        values: 0x480 144000x150
    alert_rule_test:
      - {alertname: LPMOSNoRecentBackup, eval_time: 49h, exp_alerts: []}
      - alertname: LPMOSNoRecentBackup
        eval_time: 52h
        exp_alerts:
          - exp_labels: {severity: warning, cluster: dc1}
            exp_annotations: {summary: "Cluster dc1 has no backup from the last two days. Run lpmos doctor on a node."}

  # The BMC recovers before its alert is due.
  - interval: 1m
    input_series:
      - series: lpmos_problems{cluster="dc1", instance="n1", kind="unreachable"}
        values: 5x30
      - series: lpmos_problems{cluster="dc1", instance="n1", kind="bad"}
        values: 1x30
      - series: lpmos_problems{cluster="dc1", instance="n1", kind="bmc"}
        values: 1x5 0x25
      - series: lpmos_problems{cluster="dc2", instance="n2", kind="bmc"}
        values: 1x30
      - series: lpmos_problems{cluster="dc2", instance="n2", kind="token"}
        values: 1x30
      - series: lpmos_problems{cluster="dc2", instance="n2", kind="stalled"}
        values: 1x30
    alert_rule_test:
      - {alertname: LPMOSMachinesNotResponding, eval_time: 10m, exp_alerts: []}
      - alertname: LPMOSMachinesNotResponding
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: dc1}
            exp_annotations: {summary: "Installed machines have stopped responding. Run lpmos machine list is:unseen."}
      - alertname: LPMOSOtherProblem
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: dc2, kind: stalled}
            exp_annotations: {summary: "A problem of the kind stalled needs attention. Run lpmos status."}
      - alertname: LPMOSCredentialExpires
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: dc2, kind: token}
            exp_annotations: {summary: "A token expires soon or has expired. Run lpmos status as an admin."}
      - alertname: LPMOSBMCProblem
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: dc2}
            exp_annotations: {summary: "A BMC is not responding, rejects its password or has a new certificate. Run lpmos status."}
      - alertname: LPMOSFailingHardware
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: dc1}
            exp_annotations: {summary: "A machine has an unreadable disk or other failing hardware. Run lpmos status."}
