# Alert rules for Prometheus: see docs/monitoring.md. The first rule expects the scrape job to be called `valkey`.
groups:
  - name: valkey-ts
    rules:
      # Not `redis_up == 0`: the server reports that metric itself, so it is never 0.
      - alert: ValkeyDown
        expr: up{job="valkey"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not answer scrapes."
      - alert: ValkeyNotReady
        expr: valkey_ts_ready == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is not ready: see /readyz for the reason."

      - alert: ValkeySaveFailed
        expr: redis_rdb_last_bgsave_status == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot write its RDB file, and may reject writes."
      - alert: ValkeyAofWriteFailed
        expr: redis_aof_last_write_status == 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot write its AOF, and is rejecting writes."
      - alert: ValkeyAofRewriteFailed
        expr: redis_aof_last_bgrewrite_status == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot rewrite its AOF, which keeps growing."

      # A cache with an eviction policy is meant to be full.
      - alert: ValkeyMemoryNearLimit
        expr: >
          redis_memory_used_bytes / (redis_memory_max_bytes > 0) > 0.9
          and on (job, instance) redis_instance_info{maxmemory_policy="noeviction"}
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of maxmemory."
      - alert: ValkeyOutOfMemory
        expr: >
          increase(redis_errors_total{err="OOM"}[5m]) > 0
          or (redis_errors_total{err="OOM"} unless redis_errors_total{err="OOM"} offset 5m)
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is out of memory, and is rejecting writes."
      - alert: ValkeyClientsNearLimit
        expr: redis_connected_clients / redis_max_clients > 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of maxclients."
      - alert: ValkeyConnectionsRejected
        expr: increase(redis_rejected_connections_total[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is rejecting connections because of maxclients or protected mode."

      - alert: ValkeyReplicaLinkDown
        expr: redis_master_link_up == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has no link to its primary {{ $labels.master_host }}."
      - alert: ValkeyReplicaSilent
        expr: redis_connected_slave_lag_seconds > 10
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The replica {{ $labels.slave_ip }} of {{ $labels.instance }} has stopped acknowledging writes."
      - alert: ValkeyRepeatedFullSyncs
        expr: increase(redis_replica_resyncs_full[30m]) > 3
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is sending repeated full syncs: check repl-backlog-size."

      - alert: ValkeyClusterDown
        expr: redis_cluster_state == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reports cluster_state:fail."
      - alert: ValkeyClusterNodeFailed
        expr: redis_cluster_nodes_fail > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} sees {{ $value }} failed nodes."

      - alert: ValkeySentinelPrimaryDown
        expr: redis_sentinel_master_status == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.master_name }} is down, and no failover has replaced it."
      - alert: ValkeySentinelNoQuorum
        expr: redis_sentinel_master_ckquorum_status == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Too few Sentinels are left to fail over {{ $labels.master_name }}."
