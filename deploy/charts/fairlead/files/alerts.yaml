# Prometheus alerting rules. They expect every component under job="fairlead".
groups:
  - name: fairlead
    rules:
      - alert: FairleadComponentDown
        expr: up{job="fairlead"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped. Check the pod's status and log."
          description: For remedies, see docs/troubleshooting.md#components in Fairlead's manual.
      - alert: FairleadNoLeaseLeader
        expr: >-
          count by (namespace) (up{job="fairlead"})
          unless count by (namespace) (proxy_operator_leases_active{job="fairlead"})
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No API replica can grant leases. Check the API's log and the lease store.
          description: For remedies, see docs/troubleshooting.md#components in Fairlead's manual.
      - alert: FairleadNoReadyProxies
        expr: >-
          sum by (namespace) (proxy_operator_proxies{job="fairlead",phase!="Draining"}) > 0
          unless sum by (namespace) (proxy_operator_proxies{job="fairlead",phase="Ready"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Proxies exist but none is Ready. Run `kubectl describe proxies -A`.
          description: For remedies, see docs/troubleshooting.md#proxies-and-pools in Fairlead's manual.
      - alert: FairleadLeaseRequestsFailing
        expr: >-
          sum by (namespace) (rate(lease_requests_total{job="fairlead",outcome=~"no_match|unavailable"}[5m]))
          / sum by (namespace) (rate(lease_requests_total{job="fairlead"}[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Over 10% of lease requests get no proxy. Check capacity and cooldowns with `fairlead status`.
          description: For remedies, see docs/troubleshooting.md#crawls in Fairlead's manual.
      - alert: FairleadSiteBlocking
        # Bans count too, because the responses stop once every proxy is banned, and direct leases have none.
        expr: >-
          (sum by (namespace, site) (increase(fairlead_gateway_responses_total{job="fairlead",result=~"banned|rate_limited"}[10m])) >= 10)
          / sum by (namespace, site) (increase(fairlead_gateway_responses_total{job="fairlead"}[10m])) > 0.2
          or sum by (namespace, site) (increase(fairlead_cooldowns_total{job="fairlead",cause="banned"}[15m])) >= 3
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Site {{ $labels.site }} refuses over 20% of attempts, or has banned several proxies. Run `fairlead sites`."
          description: For remedies, see docs/proxies/site-limits.md#when-a-site-refuses-requests in Fairlead's manual.
      - alert: FairleadProviderDown
        # Each worker exports the last check that it ran, so only the newest one counts.
        expr: >-
          max by (namespace, provider, target) (
            proxy_operator_provider_target_up{job="fairlead"}
            and topk by (namespace, provider, target) (1, proxy_operator_provider_check_timestamp_seconds{job="fairlead"})
          ) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.target }} fails its check. Run `kubectl describe providerhealth {{ $labels.provider }}`."
          description: For remedies, see docs/troubleshooting.md#providers in Fairlead's manual.
      - alert: FairleadWorkflowsStalled
        # The object sweep completes a workflow task every minute.
        expr: >-
          count by (namespace) (up{job="fairlead"})
          unless sum by (namespace) (rate(temporal_workflow_task_execution_latency_seconds_count{job="fairlead"}[10m])) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: No workflow is making progress. Check Temporal and the worker's log.
          description: For remedies, see docs/troubleshooting.md#components in Fairlead's manual.
      - alert: FairleadAddonFailing
        expr: max by (namespace, addon) (max_over_time(fairlead_addon_phase{job="fairlead",phase=~"Error|Blocked"}[5m])) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "An add-on cannot sync. Run `kubectl describe radd {{ $labels.addon }}`."
          description: For remedies, see docs/troubleshooting.md#add-ons in Fairlead's manual.
      - alert: FairleadGitSyncFailing
        expr: max by (namespace, gitsync) (fairlead_gitsync_ready{job="fairlead"}) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Add-ons do not match git. Run `kubectl describe gitsync {{ $labels.gitsync }}`."
          description: For remedies, see docs/troubleshooting.md#git-sync in Fairlead's manual.
