# Alert rules for the job in prometheus.yml. Every node reports the whole fleet, hence max rather than sum.
groups:
  - name: lpmos
    rules:
      - alert: LPMOSNodeDown
        expr: up{job=~"lpmos.*"} == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Cannot scrape {{ $labels.instance }}. Check the service, and whether the token has expired."

      - alert: LPMOSServiceDown
        expr: lpmos_service_up == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "On {{ $labels.instance }}, {{ $labels.service }} {{ $labels.subject }} is down. Run lpmos status there for the fix."

      - alert: LPMOSServiceAlarm
        expr: lpmos_service_alarm == 1 and lpmos_service_up == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a {{ $labels.service }} alarm. Run lpmos status there for the fix."

      - alert: LPMOSNoMajority
        expr: lpmos_raft_quorum == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is disconnected, so no install can start there. Check its WAN link, and run lpmos status on it."

      - alert: LPMOSPeerUnreachable
        expr: min by (cluster, name) (lpmos_raft_peer_reachable) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Another node cannot reach {{ $labels.name }}. Run lpmos node list."

      - alert: LPMOSPeerStaysAway
        expr: max by (cluster, name) (lpmos_raft_peer_reachable and on (cluster, instance) lpmos_raft_quorum == 1) == 0
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} has been away for a day. If it is gone for good, run lpmos node remove {{ $labels.name }}."

      - alert: LPMOSPeerLagging
        expr: max by (cluster, name) (lpmos_raft_peer_lagging) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} does not keep up with the leader. Check its WAN link and its disk."

      - alert: LPMOSTwoClusters
        expr: max by (cluster) (lpmos_cluster_split) == 1
        labels: {severity: critical}
        annotations:
          summary: "A recovery or restore has left two clusters running. Run lpmos status, and stop one of them."

      - alert: LPMOSFrequentElections
        expr: max by (cluster) (changes(lpmos_raft_term[15m])) > 4
        labels: {severity: warning}
        annotations:
          summary: "Elections keep being called. Check disks and links, or raise election_timeout."

      - alert: LPMOSClocksDiffer
        expr: max by (cluster) (abs(lpmos_raft_peer_clock_offset_seconds)) > 2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Clocks differ by more than 2 s. lpmos node list shows which is off."

      - alert: LPMOSSlowDisk
        expr: rate(lpmos_fsync_seconds_sum[5m]) / rate(lpmos_fsync_seconds_count[5m]) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Writing the log takes {{ $labels.instance }} more than 100 ms. Check the disk of data_dir."

      - alert: LPMOSCertificateExpires
        expr: max by (cluster, name) (lpmos_certificate_expiry_timestamp_seconds) - time() < 14 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} has not renewed its certificate. Run lpmos node renew {{ $labels.name }}."

      - alert: LPMOSCredentialExpires
        expr: max by (cluster, kind) (lpmos_problems{kind=~"token|certificate"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A {{ $labels.kind }} expires soon or has expired. Run lpmos status as an admin."

      - alert: LPMOSMachinesNeedHelp
        expr: max by (cluster, phase) (lpmos_machines{phase=~"failed|lost"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "There are {{ $labels.phase }} machines. lpmos machine list says why."

      - alert: LPMOSMachinesNotResponding
        expr: max by (cluster) (lpmos_problems{kind="unreachable"}) > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "Installed machines have stopped responding. Run lpmos machine list is:unseen."

      - alert: LPMOSBMCProblem
        expr: max by (cluster) (lpmos_problems{kind="bmc"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A BMC is not responding, rejects its password or has a new certificate. Run lpmos status."

      - alert: LPMOSFailingHardware
        expr: max by (cluster) (lpmos_problems{kind="bad"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A machine has an unreadable disk or other failing hardware. Run lpmos status."

      - alert: LPMOSOtherProblem # every kind that has no rule of its own and is not a notice
        expr: max by (cluster, kind) (lpmos_problems{kind!~"node|alarm|failed|lost|unreachable|degraded|bad|bmc|token|certificate|waiting|not_added|powered_off|unregistered|lost_changes"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A problem of the kind {{ $labels.kind }} needs attention. Run lpmos status."

      - alert: LPMOSNoRecentBackup
        expr: time() - max by (cluster) (lpmos_last_backup_timestamp_seconds) > 50 * 3600
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has no backup from the last two days. Run lpmos doctor on a node."

      - alert: LPMOSDiskLost
        expr: max by (cluster, machine, serial) (lpmos_disk_lost) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.machine }} has lost disk {{ $labels.serial }}. Put in another, and run lpmos-disks replace there."

      - alert: LPMOSStorageFault
        expr: max by (cluster, machine) (lpmos_storage_faults) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "An array or mount of {{ $labels.machine }} is not as planned. Run lpmos machine show {{ $labels.machine }}."

      - alert: LPMOSNetbootFails
        expr: |
          increase(lpmos_netboot_events_total{event=~"stall.+|dhcp.drop.no address left|dhcp.drop.lease not stored", event!="stall.not-added"}[15m]) > 0
          # A counter appears with its first event, which increase() does not see.
          or lpmos_netboot_events_total{event=~"stall.+|dhcp.drop.no address left|dhcp.drop.lease not stored", event!="stall.not-added"}
            unless lpmos_netboot_events_total offset 15m
            and on (job, instance) up offset 15m == 1
        labels: {severity: warning}
        annotations:
          summary: "A machine could not netboot at {{ $labels.instance }} ({{ $labels.event }}). See the Network page."
