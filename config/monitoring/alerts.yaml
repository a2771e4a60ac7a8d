# Alert rules for Prometheus. `promtool check rules alerts.yaml` checks them.
#
# 1. In the configuration of every node, open the port that answers GET /metrics and nothing else:
#
#   metrics: 0.0.0.0:9413
#
# 2. In prometheus.yml, read every node. The alerts expect this name of the job:
#
#   rule_files: [alerts.yaml]
#   scrape_configs:
#     - job_name: holdfast
#       static_configs:
#         - targets: ["10.10.1.1:9413", "10.10.1.2:9413", "10.10.1.3:9413"]
#
# 3. In Grafana, import grafana-dashboard.json.
#
# The port asks for no password. It shows names and states of nodes and groups, but no commands and no
# secrets. Never put the Unix socket of the daemon on a network: its clients can run commands as root.
#
# Each node reports its own view. The first three rules follow the alerts of `holdfast status`. They skip
# an isolated node while another node is quorate, because its view is out of date.
groups:
  - name: holdfast
    rules:
      - alert: HoldfastCritical
        expr: >-
          max by (kind, name) (holdfast_danger{level="critical",planned="false"}
          unless on (instance) (holdfast_quorate == 0 and on () max(holdfast_quorate) == 1))
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.kind }} {{ $labels.name }} is not served, cannot fail over, or is not fenced"
          action: "holdfast status"

      - alert: HoldfastStartTakesLong
        expr: >-
          max by (kind, name) (holdfast_danger{level="critical",planned="true"}
          unless on (instance) (holdfast_quorate == 0 and on () max(holdfast_quorate) == 1))
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.kind }} {{ $labels.name }} moves or starts as planned, but is still not served"
          action: "holdfast why {{ $labels.name }}"

      - alert: HoldfastWarning
        expr: >-
          max by (kind, name) (holdfast_danger{level="warning"}
          unless on (instance) (holdfast_quorate == 0 and on () max(holdfast_quorate) == 1))
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.kind }} {{ $labels.name }} is in danger"
          action: "holdfast status"

      - alert: HoldfastAllDaemonsDown
        expr: max(up{job="holdfast"}) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "no daemon answers: the cluster may serve nothing"
          action: "holdfast status, on every node that can be reached"

      - alert: HoldfastNodeCutOff
        expr: holdfast_quorate == 0 and on () max(holdfast_quorate) == 1
        for: 30s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not reach a majority"
          action: "holdfast doctor, on that node"

      - alert: HoldfastDaemonDown
        expr: up{job="holdfast"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "the daemon of {{ $labels.instance }} does not answer"
          action: "read its log; until it is back, the cluster survives one failure fewer"

      - alert: HoldfastInterconnectFlaps
        expr: increase(holdfast_link_changes_total{state="suspect"}[15m]) > 5
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.interconnect }} to {{ $labels.node }} comes and goes"
          action: "look for loss and lateness: holdfast watch"

      - alert: HoldfastFailedOver
        expr: max by (group) (delta(holdfast_group_epoch[10m])) > 0
        labels: { severity: info }
        annotations:
          summary: "failover group {{ $labels.group }} has a new owner"
          action: "holdfast why {{ $labels.group }}; holdfast timeline {{ $labels.group }}"

      - alert: HoldfastGroupGoesRound
        expr: max by (group) (delta(holdfast_group_epoch[1h])) > 3
        labels: { severity: critical }
        annotations:
          summary: "failover group {{ $labels.group }} goes from node to node"
          action: "holdfast history --group {{ $labels.group }}"

      - alert: HoldfastDataDiskFilling
        expr: holdfast_log_problem{state="DATA_DISK_FILLING"} == 1
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: the disk of the data directory is 80 % full"
          action: "holdfast problems DATA_DISK_FILLING"

      - alert: HoldfastDataDiskLow
        expr: holdfast_log_problem{state="DATA_DISK_LOW"} == 1
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.state }}"
          action: "free some space on the disk of the data directory: holdfast problems {{ $labels.state }}"

      - alert: HoldfastDataDiskFull
        expr: holdfast_log_problem{state="DATA_DISK_FULL"} == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.state }}"
          action: "free some space on the disk of the data directory: holdfast problems {{ $labels.state }}"

      - alert: HoldfastLogStalled
        expr: holdfast_log_stalled == 1
        for: 5s
        labels: { severity: warning }
        annotations:
          summary: "the log disk of {{ $labels.instance }} does not answer: it cannot lead"
          action: "look at the disk of the data directory"

      - alert: HoldfastLeaseLapsed
        expr: increase(holdfast_lease_lapses_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "the lease of {{ $labels.instance }} has lapsed, which suspended its groups"
          action: "holdfast why NODE names the cause"

      - alert: HoldfastRunsLate
        expr: histogram_quantile(0.99, rate(holdfast_loop_lateness_seconds_bucket[5m])) > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the daemon of {{ $labels.instance }} runs late"
          action: "holdfast doctor: scheduling; or a longer lease"
