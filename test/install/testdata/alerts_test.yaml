rule_files: [../../../deploy/charts/fairlead/files/alerts.yaml]
tests:
  - name: healthy
    interval: 1m
    input_series:
      - {series: 'up{job="fairlead"}', values: 1+0x30}
      - {series: 'proxy_operator_leases_active{job="fairlead"}', values: 0+0x30}
      - {series: 'proxy_operator_proxies{job="fairlead",phase="Ready"}', values: 2+0x30}
      - {series: 'proxy_operator_proxies{job="fairlead",phase="Unhealthy"}', values: 1+0x30}
      - {series: 'proxy_operator_proxies{job="fairlead",namespace="scaled-to-zero",phase="Draining"}', values: 1+0x30}
      - {series: 'lease_requests_total{job="fairlead",outcome="granted"}', values: 0+100x30}
      - {series: 'lease_requests_total{job="fairlead",outcome="no_match"}', values: 0+1x30}
      - {series: 'proxy_operator_provider_target_up{job="fairlead",pod="stale"}', values: 0+0x30}
      - {series: 'proxy_operator_provider_target_up{job="fairlead",pod="current"}', values: 1+0x30}
      - {series: 'proxy_operator_provider_check_timestamp_seconds{job="fairlead",pod="stale"}', values: 1+0x30}
      - {series: 'proxy_operator_provider_check_timestamp_seconds{job="fairlead",pod="current"}', values: 60+60x30}
      - {series: 'temporal_workflow_task_execution_latency_seconds_count{job="fairlead"}', values: 0+2x30}
      - {series: 'fairlead_addon_phase{job="fairlead",phase="Synced"}', values: 1+0x30}
      - {series: 'fairlead_gitsync_ready{job="fairlead",gitsync="main"}', values: 1+0x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples: []
  - name: broken
    interval: 1m
    input_series:
      - {series: 'up{job="fairlead"}', values: 0+0x30}
      - {series: 'proxy_operator_proxies{job="fairlead",phase="Ready"}', values: 0+0x30}
      - {series: 'proxy_operator_proxies{job="fairlead",phase="Unhealthy"}', values: 3+0x30}
      - {series: 'lease_requests_total{job="fairlead",outcome="granted"}', values: 0+100x30}
      - {series: 'lease_requests_total{job="fairlead",outcome="no_match"}', values: 0+50x30}
      - {series: 'proxy_operator_provider_target_up{job="fairlead",pod="stale"}', values: 1+0x30}
      - {series: 'proxy_operator_provider_target_up{job="fairlead",pod="current"}', values: 0+0x30}
      - {series: 'proxy_operator_provider_check_timestamp_seconds{job="fairlead",pod="stale"}', values: 1+0x30}
      - {series: 'proxy_operator_provider_check_timestamp_seconds{job="fairlead",pod="current"}', values: 60+60x30}
      - {series: 'temporal_workflow_task_execution_latency_seconds_count{job="fairlead"}', values: 7+0x30}
      - {series: 'fairlead_addon_phase{job="fairlead",phase="Error"}', values: 1+0x30}
      - {series: 'fairlead_gitsync_ready{job="fairlead",gitsync="main"}', values: 0+0x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="FairleadComponentDown"}', value: 1}
          - {labels: '{alertname="FairleadNoLeaseLeader"}', value: 1}
          - {labels: '{alertname="FairleadNoReadyProxies"}', value: 1}
          - {labels: '{alertname="FairleadLeaseRequestsFailing"}', value: 1}
          - {labels: '{alertname="FairleadProviderDown"}', value: 1}
          - {labels: '{alertname="FairleadWorkflowsStalled"}', value: 1}
          - {labels: '{alertname="FairleadAddonFailing"}', value: 1}
          - {labels: '{alertname="FairleadGitSyncFailing"}', value: 1}
  - name: sites
    interval: 1m
    input_series:
      - {series: 'fairlead_gateway_responses_total{job="fairlead",site="refusing.example",result="ok"}', values: 0+60x30}
      - {series: 'fairlead_gateway_responses_total{job="fairlead",site="refusing.example",result="banned"}', values: 0+0x10 20+20x19}
      - {series: 'fairlead_gateway_responses_total{job="fairlead",site="refusing.example",result="rate_limited"}', values: 0+0x10 10+10x19}
      # Finding a site's limit costs some refusals.
      - {series: 'fairlead_gateway_responses_total{job="fairlead",site="paced.example",result="ok"}', values: 0+600x30}
      - {series: 'fairlead_gateway_responses_total{job="fairlead",site="paced.example",result="rate_limited"}', values: 0+20x30}
      - {series: 'fairlead_gateway_responses_total{job="fairlead",site="quiet.example",result="banned"}', values: 0+0x15 1+0x14}
      - {series: 'fairlead_cooldowns_total{job="fairlead",site="quiet.example",cause="banned"}', values: 0+0x15 1+0x14}
      - {series: 'fairlead_cooldowns_total{job="fairlead",site="quiet.example",cause="operator"}', values: 0+0x15 9+0x14}
      # Once every proxy is banned, there are no further responses.
      - {series: 'fairlead_cooldowns_total{job="fairlead",site="banning.example",cause="banned"}', values: 0+0x15 4+0x14}
    promql_expr_test:
      - expr: count by (site) (ALERTS{alertname="FairleadSiteBlocking"})
        eval_time: 10m
        exp_samples: []
      - expr: count by (site) (ALERTS{alertname="FairleadSiteBlocking",alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{site="refusing.example"}', value: 1}
          - {labels: '{site="banning.example"}', value: 1}
