# Alert rules for Prometheus. Add this file to `rule_files`. docs/operating/monitoring.md explains the metrics.
groups:
  - name: dunlin
    rules:
      - alert: DunlinNotReady
        # A new cluster is founded after a minute. DunlinNotFounded says if that takes too long.
        expr: dunlin_ready == 0 unless dunlin_founded == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is out of service"
          description: "Run `dunlin health` at this node."
      - alert: DunlinCannotSave
        expr: dunlin_can_save == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot save"
          description: "Make room on its disk, or replace the disk."
      - alert: DunlinNotFounded
        expr: dunlin_founded == 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has not found its cluster"
          description: "`dunlin health` names the addresses that do not answer."
      - alert: DunlinNotCaughtUp
        expr: dunlin_caught_up == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not caught up since its start"
          description: "Check its links with `dunlin members`."
      - alert: DunlinNoDecisions
        expr: dunlin_gets_decisions == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} gets no decisions, and runs no jobs"
          description: "Start the voters that `dunlin health` names."
      - alert: DunlinVoterMissing
        expr: dunlin_decision_trouble == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} misses a voter"
          description: "Start it, or add a member that can replace it."
      - alert: DunlinOneLossAway
        expr: dunlin_one_loss_away == 1
        for: 10m # longer than a rollout
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} sees that the loss of one more machine would lose data or stop decisions"
          description: "`dunlin health` says what is missing. Start the missing machines, and evict none until then."
      - alert: DunlinPeerLags
        expr: dunlin_peer_lag_seconds > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has changes that do not reach {{ $labels.peer_name }}"
          description: "Start that peer, or check its disk and the network."
      - alert: DunlinNodesDiffer
        expr: dunlin_peer_differing_objects > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} differs from {{ $labels.peer_name }}"
          description: "Run `dunlin verify`."
      - alert: DunlinShardsUnreachable
        expr: dunlin_shards{state="unreachable"} > 0 unless ignoring (sharded, state) dunlin_founded == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot reach some shards of {{ $labels.sharded }}"
          description: "Start the holders that `dunlin shards` names."
      - alert: DunlinTooFewCopies
        # Not on a single machine, whose only peers are its own Python workers.
        expr: |
          dunlin_shards{state="too_few_copies"} > 0
          and on (job, instance) (
            dunlin_peer_linked unless on (job, instance, peer) label_replace(dunlin_node_info, "peer", "$1", "id", "(.+)")
          )
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} sees too few copies of {{ $labels.sharded }}"
          description: "Start the missing holders, or add nodes."
      - alert: DunlinArchiveBehind
        expr: dunlin_archive_lag_seconds > 60
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The archive lacks a change of {{ $labels.instance }} that is {{ $value | humanizeDuration }} old"
          description: "`dunlin health` says why."
      - alert: DunlinArchiveFails
        expr: dunlin_archive_failing == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use the archive"
          description: "`dunlin health` says why."
      - alert: DunlinJobsSetAside
        expr: dunlin_jobs{state="set_aside"} > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has set aside jobs of {{ $labels.queue }}"
          description: "`dunlin jobs` shows their errors."
      - alert: DunlinAlarm
        # The founding of a cluster raises one alarm. It counts only if the job had a cluster before, whose data is then lost.
        expr: |
          increase(dunlin_alarms_total[5m]) > 0
          unless (
            max_over_time(dunlin_alarms_total{kind="membership"}[5m]) == 1 and ignoring (kind) min_over_time(dunlin_founded[5m]) == 0
            unless on (job) max_over_time(dunlin_founded[1d] offset 10m) == 1
          )
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }} has raised an alarm of the kind {{ $labels.kind }}"
          description: "`dunlin status` shows it."
