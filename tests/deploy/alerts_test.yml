# promtool test rules: which alerts fire when, and that a healthy cluster has none.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: a group without a leader, on a node that is otherwise healthy
    interval: 1m
    input_series:
      - {series: 'up{job="troupe",instance="a"}', values: "1x10"}
      - {series: 'troupe_group_leader{group="kv",instance="a"}', values: "1x2 0x8"}
      - {series: 'troupe_group_leader{group="kv",instance="b"}', values: "0x10"}
      - {series: 'troupe_group_leader{group="naming",instance="a"}', values: "0x10"}
      - {series: 'troupe_group_leader{group="naming",instance="b"}', values: "1x10"}
    alert_rule_test:
      - {eval_time: 2m, alertname: TroupeGroupWithoutLeader, exp_alerts: []}
      - eval_time: 8m
        alertname: TroupeGroupWithoutLeader
        exp_alerts:
          - exp_labels: {severity: critical, group: kv}
            exp_annotations: {summary: "group kv has no leader and cannot accept writes"}
      - {eval_time: 8m, alertname: TroupeNodeDown, exp_alerts: []}
  - name: a replica that lags behind
    interval: 1m
    input_series:
      - {series: 'troupe_group_commit_index{group="kv",instance="a"}', values: "50000x10"}
      - {series: 'troupe_group_commit_index{group="kv",instance="b"}', values: "100x10"}
      - {series: 'troupe_group_applied_index{group="kv",instance="a"}', values: "50000x10"}
      - {series: 'troupe_group_applied_index{group="kv",instance="b"}', values: "100x10"}
    alert_rule_test:
      - eval_time: 8m
        alertname: TroupeReplicaBehind
        exp_alerts:
          - exp_labels: {severity: warning, group: kv, instance: b}
            exp_annotations: {summary: "b is 49900 entries behind in group kv"}
  - name: server errors count as failed requests, and client errors do not
    interval: 1m
    input_series:
      - {series: 'troupe_requests_total{outcome="ok",instance="a"}', values: "0+90x12"}
      - {series: 'troupe_requests_total{outcome="unavailable",instance="a"}', values: "0+10x12"}
      - {series: 'troupe_requests_total{outcome="refused",instance="b"}', values: "0+100x12"}
      - {series: 'troupe_requests_total{outcome="failed",instance="b"}', values: "0x12"}
    alert_rule_test:
      - eval_time: 10m
        alertname: TroupeRequestsFail
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "a fails more than 5% of its requests"}
  - name: each queue is compared with its own limit
    interval: 1m
    input_series:
      - {series: 'troupe_queue_used{queue="passwords",instance="a"}', values: "250x10"}
      - {series: 'troupe_queue_limit{queue="passwords",instance="a"}', values: "256x10"}
      - {series: 'troupe_queue_used{queue="link_requests",instance="a"}', values: "900x10"}
      - {series: 'troupe_queue_limit{queue="link_requests",instance="a"}', values: "65536x10"}
    alert_rule_test:
      - eval_time: 8m
        alertname: TroupeQueueFilling
        exp_alerts:
          - exp_labels: {severity: warning, queue: passwords, instance: a}
            exp_annotations: {summary: "queue passwords on a is near its limit"}
  - name: a faulty replica alerts at once, and a stuck processor after a minute
    interval: 1m
    input_series:
      - {series: 'troupe_group_problem{group="orders",kind="suspended",instance="a"}', values: "1x5"}
      - {series: 'troupe_group_available{group="orders",instance="a"}', values: "0x5"}
      - {series: 'troupe_group_problem{group="orders",kind="stuck",instance="b"}', values: "1x5"}
      - {series: 'troupe_group_problem{group="orders",kind="replies_differ",instance="c"}', values: "1x5"}
    alert_rule_test:
      - eval_time: 0m
        alertname: TroupeReplicaFaulty
        exp_alerts:
          - exp_labels: {severity: critical, group: orders, kind: suspended, instance: a}
            exp_annotations: {summary: "group orders on a: suspended; see troupectl doctor"}
      - {eval_time: 0m, alertname: TroupeProcessorStuck, exp_alerts: []}
      - eval_time: 2m
        alertname: TroupeProcessorStuck
        exp_alerts:
          - exp_labels: {severity: critical, group: orders, kind: stuck, instance: b}
            exp_annotations: {summary: "the processor of group orders on b does not respond"}
      - eval_time: 2m
        alertname: TroupeResponsesDiffer
        exp_alerts:
          - exp_labels: {severity: warning, group: orders, kind: replies_differ, instance: c}
            exp_annotations: {summary: "replicas of group orders return different responses, as seen by c"}
      - {eval_time: 4m, alertname: TroupeGroupUnavailable, exp_alerts: []}
  - name: only new exceptions alert
    interval: 1m
    input_series:
      - {series: 'troupe_group_processor_exceptions_total{group="orders",instance="a"}', values: "0x3 2x20"}
    alert_rule_test:
      - eval_time: 5m
        alertname: TroupeProcessorThrows
        exp_alerts:
          - exp_labels: {severity: warning, group: orders, instance: a}
            exp_annotations: {summary: "the processor of group orders throws exceptions on a: see its log"}
      - {eval_time: 20m, alertname: TroupeProcessorThrows, exp_alerts: []}
  - name: a rolling upgrade alerts only if it stays unfinished
    interval: 1m
    input_series:
      - {series: 'troupe_group_problem{group="new",kind="not_founded",instance="a"}', values: "1x70"}
      - {series: 'troupe_group_leader{group="new",instance="a"}', values: "0x70"}
      - {series: 'troupe_group_problem{group="old",kind="unregistered",instance="a"}', values: "1x70"}
      - {series: 'troupe_group_version{group="orders",instance="a"}', values: "1x70"}
      - {series: 'troupe_group_version_highest{group="orders",instance="a"}', values: "2x70"}
      - {series: 'troupe_group_version_pinned{group="orders",instance="a"}', values: "0x70"}
      - {series: 'troupe_group_version{group="pinned",instance="a"}', values: "1x70"}
      - {series: 'troupe_group_version_highest{group="pinned",instance="a"}', values: "2x70"}
      - {series: 'troupe_group_version_pinned{group="pinned",instance="a"}', values: "1x70"}
    alert_rule_test:
      - {eval_time: 30m, alertname: TroupeGroupWithoutLeader, exp_alerts: []}
      - {eval_time: 30m, alertname: TroupeReplicaFaulty, exp_alerts: []}
      - {eval_time: 30m, alertname: TroupeGroupNotFounded, exp_alerts: []}
      - {eval_time: 30m, alertname: TroupeGroupUnregistered, exp_alerts: []}
      - eval_time: 65m
        alertname: TroupeGroupNotFounded
        exp_alerts:
          - exp_labels: {severity: warning, group: new}
            exp_annotations: {summary: "new group new is still waiting for every node to register its processor"}
      - eval_time: 65m
        alertname: TroupeGroupUnregistered
        exp_alerts:
          - exp_labels: {severity: warning, group: old}
            exp_annotations:
              summary: "group old is stored without a processor: register it, or run troupectl group remove"
      - eval_time: 65m
        alertname: TroupeVersionNotActive
        exp_alerts:
          - exp_labels: {severity: warning, group: orders}
            exp_annotations:
              summary: "the newest processor version of group orders is not active: upgrade the remaining nodes"
  - name: a repair and a change of the directory's leader raise no alert
    interval: 1m
    input_series:
      - {series: 'troupe_directory_leader{instance="a"}', values: "1x4 0x65"}
      - {series: 'troupe_directory_leader{instance="b"}', values: "0x4 1x65"}
      - {series: 'troupe_placement_faulty_groups{fault="missing_replica",instance="b"}', values: "0x4 12x8 0x55"}
      - {series: 'troupe_placement_oldest_move_seconds{instance="b"}', values: "0x10 0+60x3 0x55"}
      - {series: 'troupe_placement_mode{mode="running",instance="b"}', values: "1x70"}
    alert_rule_test:
      - {eval_time: 8m, alertname: TroupeDirectoryWithoutLeader, exp_alerts: []}
      - {eval_time: 13m, alertname: TroupeReplicaMissing, exp_alerts: []}
      - {eval_time: 14m, alertname: TroupeMoveStuck, exp_alerts: []}
      - {eval_time: 65m, alertname: TroupePlacementPaused, exp_alerts: []}
  - name: faults of placement that last, across a change of the directory's leader
    interval: 1m
    input_series:
      - {series: 'troupe_placement_faulty_groups{fault="missing_replica",instance="a"}', values: "12x9 stale"}
      - {series: 'troupe_placement_faulty_groups{fault="missing_replica",instance="b"}', values: "_x10 12x60"}
      - {series: 'troupe_placement_faulty_groups{fault="zone_majority",instance="b"}', values: "2x70"}
      - {series: 'troupe_placement_oldest_move_seconds{instance="b"}', values: "0+60x70"}
      - {series: 'troupe_placement_mode{mode="paused",instance="b"}', values: "1x70"}
      - {series: 'troupe_directory_leader{instance="b"}', values: "1x66 0x4"}
    alert_rule_test:
      - eval_time: 16m
        alertname: TroupeReplicaMissing
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: "12 groups are missing a replica: see troupectl placement plan"}
      - eval_time: 31m
        alertname: TroupeMoveStuck
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: "a replica has been moving for over 30 minutes: see troupectl doctor"}
      - eval_time: 65m
        alertname: TroupeZoneHoldsMajority
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "2 groups would not survive the loss of one zone: see troupectl placement plan"
      - eval_time: 65m
        alertname: TroupePlacementPaused
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "placement is paused, so lost replicas are not replaced: run troupectl placement resume"
      - eval_time: 70m
        alertname: TroupeDirectoryWithoutLeader
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "the directory has no leader: no group can be created, moved or repaired"}
  - interval: 1m
    input_series:
      - {series: 'troupe_app_longest_pause_seconds{app="a",reason="own_sends",instance="a"}', values: "0+60x70"}
      - {series: 'troupe_app_longest_pause_seconds{app="b",reason="own_sends",instance="a"}', values: "5x70"}
      - {series: 'troupe_app_longest_pause_seconds{app="b",reason="operator",instance="a"}', values: "0+60x70"}
      - {series: 'troupe_app_dead_letters_dropped_total{app="a",instance="a"}', values: "7x30 9x40"}
      - {series: 'troupe_app_local_shards{app="a",instance="a"}', values: "4x70"}
      - {series: 'troupe_app_dead_letters_dropped_total{app="b",instance="a"}', values: "0x30 9x40"}
      - {series: 'troupe_app_local_shards{app="b",instance="a"}', values: "4x30 5x40"}
      - {series: 'troupe_app_undeclared_results{app="a",instance="a"}', values: "2x70"}
      - {series: 'troupe_app_overdue_attempts{app="a",effect="pay"}', values: "1x70"}
    alert_rule_test:
      - eval_time: 10m
        alertname: TroupeEffectOverdue
        exp_alerts:
          - exp_labels: {severity: warning, app: a, effect: pay}
            exp_annotations: {summary: "attempts of pay in a run past their deadline: see troupectl doctor"}
      - eval_time: 10m
        alertname: TroupeActorBlocked
        exp_alerts:
          - exp_labels: {severity: critical, app: a, reason: own_sends}
            exp_annotations: {summary: "an actor of a is blocked (own_sends): see troupectl doctor"}
      - eval_time: 65m
        alertname: TroupeActorLeftPaused
        exp_alerts:
          - exp_labels: {severity: warning, app: b}
            exp_annotations: {summary: "an operator paused an actor over an hour ago: see troupectl app paused b"}
      - {eval_time: 20m, alertname: TroupeDeadLettersLost, exp_alerts: []}
      - eval_time: 35m
        alertname: TroupeDeadLettersLost
        exp_alerts:
          - exp_labels: {severity: critical, app: a}
            exp_annotations: {summary: "a loses dead letters for lack of space: see troupectl app dead-letters"}
      - eval_time: 10m
        alertname: TroupeResultsWaitForSchema
        exp_alerts:
          - exp_labels: {severity: warning, app: a}
            exp_annotations: {summary: "results of effects of a wait for its schema: finish the upgrade"}
