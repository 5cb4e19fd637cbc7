# Prometheus alerts for a Troupe cluster: add this file to `rule_files`. The scrape job must be named
# "troupe". For what to do about each alert, see docs/how-to/monitor.md.
#
# The labels `job`, `cluster` and `namespace` identify a cluster, and the last two are optional.
# Every aggregation and join keeps all three, so that one Prometheus can watch several clusters.
groups:
  # The nodes judge the cluster's health. These rules only decide how long a finding may last.
  # Every node reports the findings of the whole cluster; `max` gives one alert for each kind.
  - name: troupe-findings
    rules:
      - alert: TroupeCritical
        expr: >
          max by (job, cluster, namespace, kind)
            (troupe_health_findings{severity="critical",kind!="node_down"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.kind }}: troupectl doctor has the evidence and the remedy"
      # Longer than a restart.
      - alert: TroupeNodeOutOfService
        expr: >
          max by (job, cluster, namespace, kind)
            (troupe_health_findings{kind="node_down"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.kind }}: troupectl doctor has the evidence and the remedy"
      # level_max and zone_layout describe a configuration that may be deliberate, and raise no alert.
      - alert: TroupeWarning
        expr: >
          max by (job, cluster, namespace, kind) (troupe_health_findings{
            severity="warning",kind!~"level_max|zone_layout",
            kind!~"missing_replica|version|commit|not_founded|unregistered|placement|zone"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.kind }}: troupectl doctor has the evidence and the remedy"
      # Longer than the default --repair-after and the repair that follows it.
      - alert: TroupeReplicaMissing
        expr: >
          max by (job, cluster, namespace, kind)
            (troupe_health_findings{kind="missing_replica"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.kind }}: troupectl doctor has the evidence and the remedy"
      # These are normal during a rolling upgrade, or while groups move.
      - alert: TroupeChangeUnfinished
        expr: >
          max by (job, cluster, namespace, kind) (troupe_health_findings{
            kind=~"version|commit|not_founded|unregistered|placement|zone"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.kind }}: troupectl doctor has the evidence and the remedy"
      - alert: TroupeHealthUnknown
        expr: >
          max by (job, cluster, namespace, kind)
            (troupe_health_findings{severity="unknown"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.kind }}: troupectl doctor has the evidence and the remedy"
  # What the findings cannot show: a node that does not respond, and rates and load over time.
  - name: troupe
    rules:
      - alert: TroupeNodeDown
        expr: up{job="troupe"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is down"
      - alert: TroupeProcessorThrows
        expr: increase(troupe_group_processor_exceptions_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "the processor of group {{ $labels.group }} throws exceptions on {{ $labels.instance }}: see its log"
      # The groups of a kind have no series of their own, so these rules read the kind's.
      - alert: TroupeKindThrows
        expr: increase(troupe_kind_processor_exceptions_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "a processor of kind {{ $labels.kind }} throws exceptions on {{ $labels.instance }}: its log names the group"
      - alert: TroupeKindBehind
        expr: max by (job, cluster, namespace, kind) (troupe_kind_lag_entries) > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "a replica of kind {{ $labels.kind }} is {{ $value }} entries behind: see troupectl doctor"
      - alert: TroupeReplicaBehind
        expr: >
          max by (job, cluster, namespace, group) (troupe_group_commit_index)
          - on (job, cluster, namespace, group) group_right () troupe_group_applied_index > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} entries behind in group {{ $labels.group }}"
      - alert: TroupeReplicasDiffer
        expr: troupe_group_replicas_differ == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} and another node hold different data in group {{ $labels.group }}"
      - alert: TroupeKindReplicasDiffer
        expr: troupe_kind_replicas_differ > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} and another node hold different data in a group of kind {{ $labels.kind }}: see troupectl doctor"
      - alert: TroupeDiskSlow
        expr: >
          rate(troupe_write_stage_seconds_sum{stage="sync"}[5m])
          / rate(troupe_write_stage_seconds_count{stage="sync"}[5m]) > 0.05
          or increase(troupe_leaderships_made_way_total[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the disk of {{ $labels.instance }} is slow and delays every write"
      - alert: TroupeClientMemoryShort
        expr: troupe_client_memory_bytes / troupe_client_memory_bytes_max > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has used over 80% of its client memory budget"
      # For daily backups. A node that was down has missed the last one, so the newest time counts.
      - alert: TroupeBackupOld
        expr: >
          time() - max by (job, cluster, namespace) (troupe_backup_timestamp_seconds) > 25 * 3600
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "the cluster has no full backup from the last 26 hours"
      - alert: TroupeQueueFilling
        expr: troupe_queue_used / troupe_queue_limit > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "queue {{ $labels.queue }} on {{ $labels.instance }} is near its limit"
      - alert: TroupeRequestsFail
        expr: >
          sum by (job, cluster, namespace, instance)
            (rate(troupe_requests_total{outcome=~"overloaded|unavailable|failed"}[5m]))
          / sum by (job, cluster, namespace, instance) (rate(troupe_requests_total[5m])) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} fails more than 5% of its requests"
      - alert: TroupeDeadLettersLost
        expr: >
          sum by (job, cluster, namespace, app)
            (increase(troupe_app_dead_letters_dropped_total[15m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.app }} loses dead letters for lack of space: see troupectl app dead-letters"
      # A shard that moves to a node raises its gauge once, which looks like growth for only 10 minutes.
      - alert: TroupeBacklogGrowing
        expr: >
          max by (job, cluster, namespace, app, queue)
            (troupe_app_queue_items{queue=~"messages|outgoing|effects"} > 1000
              and deriv(troupe_app_queue_items[10m]) > 0)
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "the {{ $labels.queue }} queue of {{ $labels.app }} has grown for 30 minutes"
      - alert: TroupeEffectsFail
        expr: >
          sum by (job, cluster, namespace, app, effect)
            (rate(troupe_app_effect_attempts_total{outcome="failed"}[15m]))
          / sum by (job, cluster, namespace, app, effect)
            (rate(troupe_app_effect_attempts_total[15m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "most attempts of {{ $labels.effect }} in {{ $labels.app }} fail: see troupectl doctor"
      # A worker that is killed once loses its turns at one moment, which raises no alert.
      - alert: TroupeTurnsFail
        expr: >
          sum by (job, cluster, namespace, app) (increase(troupe_app_turns_lost_total[5m])
            + increase(troupe_app_turns_timed_out_total[5m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "workers of {{ $labels.app }} keep crashing or timing out: see troupectl app workers {{ $labels.app }}"
