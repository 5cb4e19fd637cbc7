# promtool test rules: which alerts fire when, and that a healthy cluster has none.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: a group without a leader, on a node that is otherwise well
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
            exp_annotations: {summary: "group kv has no leader: nothing is written"}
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
  - name: requests that the node fails count, and those that are wrong do not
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
            exp_annotations: {summary: "a fails more than one request in twenty"}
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
            exp_annotations: {summary: "passwords of a is near its limit"}
