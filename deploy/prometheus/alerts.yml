# Alerts for a Troupe cluster: `rule_files` of Prometheus takes this file. docs/operating.md says what
# to do. The job is called "troupe" here.
groups:
  - name: troupe
    rules:
      - alert: TroupeNodeDown
        expr: up{job="troupe"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
      - alert: TroupeGroupWithoutLeader
        expr: >
          sum by (group) (troupe_group_leader) == 0
          unless on (group) troupe_group_problem{kind="not_founded"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "group {{ $labels.group }} has no leader: nothing is written"
      - alert: TroupeGroupUnavailable
        expr: troupe_group_available == 0 unless on (group, instance) troupe_group_problem
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "group {{ $labels.group }} does not run on {{ $labels.instance }}: see its log"
      - alert: TroupeReplicaFaulty
        expr: troupe_group_problem{kind=~"conflict|diverged|no_majority|suspended|unsupported_version"}
        labels: {severity: critical}
        annotations:
          summary: "group {{ $labels.group }} on {{ $labels.instance }}: {{ $labels.kind }}; see troupectl doctor"
      - alert: TroupeProcessorStuck
        expr: troupe_group_problem{kind="stuck"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "the processor of group {{ $labels.group }} on {{ $labels.instance }} does not respond"
      - alert: TroupeResponsesDiffer
        expr: troupe_group_problem{kind="replies_differ"}
        labels: {severity: warning}
        annotations:
          summary: "replicas of group {{ $labels.group }} return different responses, as seen by {{ $labels.instance }}"
      - alert: TroupeProcessorThrows
        expr: increase(troupe_group_processor_exceptions_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "the processor of group {{ $labels.group }} throws exceptions on {{ $labels.instance }}: see its log"
      # The next three are normal during a rolling upgrade, hence the delay.
      - alert: TroupeGroupNotFounded
        expr: max by (group) (troupe_group_problem{kind="not_founded"})
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "new group {{ $labels.group }} still waits until every node has its processor"
      - alert: TroupeGroupUnregistered
        expr: max by (group) (troupe_group_problem{kind="unregistered"})
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "group {{ $labels.group }} is stored without a processor: register it, or run troupectl group remove"
      - alert: TroupeVersionNotActive
        expr: >
          max by (group) (troupe_group_version_highest) > max by (group) (troupe_group_version)
          unless on (group) troupe_group_version_pinned > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "the newest processor version of group {{ $labels.group }} is not active: upgrade the remaining nodes"
      - alert: TroupeReplicaBehind
        expr: >
          max by (group) (troupe_group_commit_index) - on (group) group_right ()
          troupe_group_applied_index > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} entries behind in group {{ $labels.group }}"
      - alert: TroupeDiskSlow
        expr: >
          rate(troupe_write_stage_seconds_sum{stage="sync"}[5m])
          / rate(troupe_write_stage_seconds_count{stage="sync"}[5m]) > 0.05
          or increase(troupe_leaderships_made_way_total[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the disk of {{ $labels.instance }} is slow: each write waits for it"
      - alert: TroupeClientMemoryShort
        expr: troupe_client_memory_bytes / troupe_client_memory_bytes_max > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "clients of {{ $labels.instance }} send or read more than it has memory for"
      - alert: TroupeReplicasDiffer
        expr: troupe_group_replicas_differ == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} and another node hold different data in group {{ $labels.group }}"
      - alert: TroupeDiskFilling
        expr: troupe_disk_free_bytes / troupe_disk_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "less than a tenth of the disk of {{ $labels.instance }} is free"
      - alert: TroupeConnectionsShort
        expr: >
          troupe_http_connections / troupe_http_connections_max > 0.8
          or process_open_fds{job="troupe"} / process_max_fds > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is about to refuse connections"
      - alert: TroupeQueueFilling
        expr: troupe_queue_used / troupe_queue_limit > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.queue }} of {{ $labels.instance }} is near its limit"
      - alert: TroupeRequestsFail
        expr: >
          sum by (instance) (rate(troupe_requests_total{outcome=~"overloaded|unavailable|failed"}[5m]))
          / sum by (instance) (rate(troupe_requests_total[5m])) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} fails more than one request in twenty"
      - alert: TroupeCertificateExpires
        expr: troupe_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "the certificate of {{ $labels.instance }} expires within two weeks"
