# Prometheus alerts for a Troupe cluster: add this file to `rule_files`. The scrape job must be named
# "troupe". For what to do about each alert, see docs/how-to/monitor.md.
groups:
  - name: troupe
    rules:
      - alert: TroupeNodeDown
        expr: up{job="troupe"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is down"
      - alert: TroupeGroupWithoutLeader
        expr: >
          sum by (group) (troupe_group_leader) == 0
          unless on (group) troupe_group_problem{kind="not_founded"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "group {{ $labels.group }} has no leader and cannot accept writes"
      - alert: TroupeGroupUnavailable
        expr: troupe_group_available == 0 unless on (group, instance) troupe_group_problem
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "group {{ $labels.group }} is not running on {{ $labels.instance }}: see its log"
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
          summary: "new group {{ $labels.group }} is still waiting for every node to register its processor"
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
          summary: "the disk of {{ $labels.instance }} is slow and delays every write"
      - alert: TroupeClientMemoryShort
        expr: troupe_client_memory_bytes / troupe_client_memory_bytes_max > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has used over 80% of its client memory budget"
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
          summary: "{{ $labels.instance }} has less than 10% free disk space"
      - alert: TroupeConnectionsShort
        expr: >
          troupe_http_connections / troupe_http_connections_max > 0.8
          or process_open_fds{job="troupe"} / process_max_fds > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has used over 80% of its connections or open files"
      - alert: TroupeQueueFilling
        expr: troupe_queue_used / troupe_queue_limit > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "queue {{ $labels.queue }} on {{ $labels.instance }} is near its limit"
      - alert: TroupeRequestsFail
        expr: >
          sum by (instance) (rate(troupe_requests_total{outcome=~"overloaded|unavailable|failed"}[5m]))
          / sum by (instance) (rate(troupe_requests_total[5m])) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} fails more than 5% of its requests"
      - alert: TroupeCertificateExpires
        expr: troupe_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "the certificate of {{ $labels.instance }} expires within two weeks"
      # Only the directory's leader reports on placement; `max` hides a change of leader.
      - alert: TroupeDirectoryWithoutLeader
        expr: max(troupe_directory_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "the directory has no leader: no group can be created, moved or repaired"
      # Longer than the default --repair-after and the repair that follows it.
      - alert: TroupeReplicaMissing
        expr: max(troupe_placement_faulty_groups{fault="missing_replica"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} groups are missing a replica: see troupectl placement plan"
      # Longer than a group waits between two moves.
      - alert: TroupeZoneHoldsMajority
        expr: max(troupe_placement_faulty_groups{fault="zone_majority"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} groups would not survive the loss of one zone: see troupectl placement plan"
      - alert: TroupeMoveStuck
        expr: max(troupe_placement_oldest_move_seconds) > 1800
        labels: {severity: warning}
        annotations:
          summary: "a replica has been moving for over 30 minutes: see troupectl doctor"
      - alert: TroupePlacementPaused
        expr: max(troupe_placement_mode{mode="paused"}) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "placement is paused, so lost replicas are not replaced: run troupectl placement resume"
      # Every replica of a shard reports the same; `max` gives one alert for each app.
      - alert: TroupeActorBlocked
        expr: max by (app, reason) (troupe_app_longest_pause_seconds{reason!="operator"}) > 60
        labels: {severity: critical}
        annotations:
          summary: "an actor of {{ $labels.app }} is blocked ({{ $labels.reason }}): see troupectl doctor"
      - alert: TroupeActorLeftPaused
        expr: max by (app) (troupe_app_longest_pause_seconds{reason="operator"}) > 3600
        labels: {severity: warning}
        annotations:
          summary: "an operator paused an actor over an hour ago: see troupectl app paused {{ $labels.app }}"
      # A shard that moves to a node brings its count along, which is no new loss.
      - alert: TroupeDeadLettersLost
        expr: >
          max by (app) (delta(troupe_app_dead_letters_dropped_total[15m]) > 0
            and changes(troupe_app_local_shards[15m]) == 0)
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.app }} loses dead letters for lack of space: see troupectl app dead-letters"
      - alert: TroupeResultsWaitForSchema
        expr: max by (app) (troupe_app_undeclared_results) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "results of effects of {{ $labels.app }} wait for its schema: finish the upgrade"
      - alert: TroupeEffectOverdue
        expr: troupe_app_overdue_attempts > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "attempts of {{ $labels.effect }} in {{ $labels.app }} run past their deadline: see troupectl doctor"
