openapi: 3.1.0
info:
  title: Fairlead
  version: v1
  summary: Lease and manage egress proxies, and review, sync and delete cluster add-ons.
  description: |
    Request bodies are JSON objects of at most 64 KiB; unknown fields are rejected. Send `application/json`. With a
    bearer token, a body sent as a form (curl's default), as plain text or without a type is also read as JSON.
    Every GET route supports HEAD. Targets are hosts, compared in lower case without port or trailing dot.

    Errors have the form `{"error": "code", "message": "cause and remedy", "requestID": "..."}`. Any route may return 400,
    401, 403, 404, 405, 413, 415, 429, 500 or 503. A malformed query is 400 `invalid_query`, an unknown token is 401
    `unauthorized`, and repeated authentication failures from one address are 429 `too_many_failures`.

    An API without tokens serves only the health checks, metrics, webhooks, this document, the routes under `/v1/leases`,
    `/v1/sessions` and `/v1/gateway`, and GET on proxies and usage. Every other route returns 403 `no_tokens`.

    One replica, the leader, serves leases and the others forward to it. During a failover the response is 503 with
    Retry-After: `no_leader` (the request had no effect), `leader_lost` (its outcome is unknown), `unavailable` (the lease
    store is unavailable) or `stopping` (the server is shutting down).
servers:
  - url: http://127.0.0.1:8090
security:
  - token: []
paths:
  /healthz:
    get:
      operationId: healthz
      summary: Liveness check
      security: []
      responses:
        "200": {description: The process is alive., content: {application/json: {schema: {$ref: "#/components/schemas/Status"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /readyz:
    get:
      operationId: readyz
      summary: Readiness check. On failure, the message names the component that is not ready.
      security: []
      responses:
        "200": {description: The API is ready., content: {application/json: {schema: {$ref: "#/components/schemas/Status"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /metrics:
    get:
      operationId: metrics
      summary: Get Prometheus metrics. A caller that is limited to namespaces gets 403.
      responses:
        "200": {description: The metrics., content: {text/plain: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Problem"}
  /openapi.yaml:
    get:
      operationId: openapi
      summary: Get this document
      security: []
      responses:
        "200": {description: This document., content: {application/yaml: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/proxies:
    get:
      operationId: listProxies
      summary: List proxies, sorted by namespace and name
      parameters:
        - name: attributes
          in: query
          description: "Attributes that the proxies must have, each as attr.<name>=<value>."
          style: form
          explode: true
          schema: {type: object, additionalProperties: {type: string}}
        - name: healthy
          in: query
          description: Filter by the result of the health check.
          schema: {type: boolean}
        - {name: namespace, in: query, schema: {type: string}}
        - {name: phase, in: query, allowEmptyValue: true, description: A Ready proxy that fails its probes counts as Unhealthy., schema: {type: string}}
        - {name: cooldown, in: query, allowEmptyValue: true, description: "`true`, `false`, or a host that the proxies are cooling down for.", schema: {type: string}}
        - {name: provider, in: query, description: Only the proxies of this provider., schema: {type: string}}
        - {name: attention, in: query, description: "Proxies that are Unhealthy, Failed, Waiting or Draining, or have a cooldown.", schema: {type: boolean}}
        - {name: search, in: query, allowEmptyValue: true, description: "Words in the name, provider, addresses, reason, attributes (as key=value) or cooldowns.", schema: {type: string}}
        - {name: limit, in: query, description: "The page size. If set, the response includes a summary.", schema: {type: integer, minimum: 0}}
        - $ref: "#/components/parameters/Offset"
      responses:
        "200": {description: The matching proxies., content: {application/json: {schema: {$ref: "#/components/schemas/ProxyList"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/proxies/{namespace}/{name}:
    parameters:
      - {name: namespace, in: path, required: true, schema: {type: string}}
      - {name: name, in: path, required: true, schema: {type: string}}
    get:
      operationId: getProxy
      summary: Get a proxy with its cooldowns
      responses:
        "200": {description: The proxy., content: {application/json: {schema: {$ref: "#/components/schemas/ProxyDetails"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/proxies/{namespace}/{name}/replace:
    parameters:
      - {name: namespace, in: path, required: true, schema: {type: string}}
      - {name: name, in: path, required: true, schema: {type: string}}
    post:
      operationId: replaceProxy
      summary: Replace the instance after draining it for up to spec.replacement.drainTimeout. Requires scope operator.
      requestBody:
        content: {application/json: {schema: {$ref: "#/components/schemas/ReplaceRequest"}}}
      responses:
        "202": {description: The request is recorded in the annotation crawl.example.com/replace., content: {application/json: {schema: {$ref: "#/components/schemas/Replacement"}}}}
        "409": {description: "`not_managed`: the proxy is External. `being_deleted`: the proxy is being deleted.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/proxies/{namespace}/{name}/cooldowns:
    parameters:
      - {name: namespace, in: path, required: true, schema: {type: string}}
      - {name: name, in: path, required: true, schema: {type: string}}
    post:
      operationId: restProxy
      summary: Start or extend a cooldown for one target, or for all. Requires scope operator.
      parameters:
        - {name: setBy, in: query, allowEmptyValue: true, description: "For a restore: the operator who set the cooldown, or empty if a report did. A running cooldown that ends later is then retained without an error.", schema: {type: string}}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/RestRequest"}}}
      responses:
        "201": {description: The cooldown in effect., content: {application/json: {schema: {$ref: "#/components/schemas/Cooldown"}}}}
        "409": {description: "`longer_cooldown`: the running cooldown ends later; clear it first.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      operationId: clearCooldowns
      summary: Clear one cooldown, or all. Idempotent. Requires scope operator.
      parameters:
        - {name: target, in: query, description: "The cooldown to clear: a host, `*`, or empty for leases without a target. Omit to clear all.", allowEmptyValue: true, schema: {type: string}}
      responses:
        "204": {description: The cooldown is cleared.}
        default: {$ref: "#/components/responses/Problem"}
  /v1/cooldowns:
    delete:
      operationId: clearTarget
      summary: Clear the cooldowns of all proxies for one target. Idempotent. Requires scope operator.
      parameters:
        - {name: target, in: query, required: true, description: "A host, `*`, or empty for leases without a target.", allowEmptyValue: true, schema: {type: string}}
      responses:
        "200": {description: The number of cooldowns and pauses that were cleared., content: {application/json: {schema: {type: object, properties: {cleared: {type: integer}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/bans:
    get:
      operationId: exportBans
      summary: List the latest ban of each exit address and target in the last 7 days, oldest first. Requires scope operator.
      responses:
        "200": {description: The bans., content: {application/json: {schema: {$ref: "#/components/schemas/AddressBans"}}}}
        default: {$ref: "#/components/responses/Problem"}
    put:
      operationId: importBans
      summary: Restore bans. A ban that has expired or is already known is skipped, even if it has been lifted. The body is limited to 2 MiB. Requires scope operator.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/AddressBans"}}}
      responses:
        "204": {description: The bans are stored.}
        default: {$ref: "#/components/responses/Problem"}
  /v1/pools:
    get:
      operationId: listPools
      summary: List pools, sorted by namespace and name. Requires scope read or operator.
      responses:
        "200": {description: The pools., content: {application/json: {schema: {$ref: "#/components/schemas/PoolList"}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      operationId: createPool
      summary: Create a pool that runs its own proxies. It needs a provider, and has one proxy by default. Requires scope operator.
      requestBody:
        required: true
        content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/PoolSettings"}, {type: object, required: [name], properties: {name: {type: string}, namespace: {type: string}}}]}}}
      responses:
        "200": {description: The new pool., content: {application/json: {schema: {$ref: "#/components/schemas/Pool"}}}}
        "409": {description: "`pool_exists`: the name is taken.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        "422": {description: "`unknown_provider`: the message names the known ones. `invalid_pool`: a setting was rejected. `not_permitted`: the API may not write to the namespace.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/pools/{namespace}/{name}:
    parameters:
      - {name: namespace, in: path, required: true, schema: {type: string}}
      - {name: name, in: path, required: true, schema: {type: string}}
    patch:
      operationId: setPool
      summary: Change some settings of a pool, or exclude members of its list. Requires scope operator.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/PoolSettings"}}}
      responses:
        "200": {description: The changed pool., content: {application/json: {schema: {$ref: "#/components/schemas/Pool"}}}}
        "409": {description: "`managed_elsewhere`: git, Helm or another tool manages the pool.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        "422": {description: As for createPool. Nothing is changed., content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      operationId: deletePool
      summary: Start to delete a pool and its members, and delete the Secret that its import stored. Requires scope operator.
      parameters:
        - {name: dryRun, in: query, description: Only report what would be deleted., schema: {type: boolean}}
      responses:
        "200":
          description: What is deleted.
          content: {application/json: {schema: {type: object, required: [members, summary], properties: {members: {type: integer}, listSecret: {type: string}, summary: {type: string}}}}}
        "409": {description: "`managed_elsewhere`: git, Helm or another tool manages the pool. `secret_retained`: only the pool was deleted.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/pools/{namespace}/{name}/scale:
    parameters:
      - {name: namespace, in: path, required: true, schema: {type: string}}
      - {name: name, in: path, required: true, schema: {type: string}}
    put:
      operationId: scalePool
      summary: Set the replicas of a pool. Requires scope operator.
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, additionalProperties: false, required: [replicas], properties: {replicas: {type: integer, minimum: 0, maximum: 20000}}}}}
      responses:
        "200": {description: The scaled pool., content: {application/json: {schema: {$ref: "#/components/schemas/Pool"}}}}
        "404": {description: "`unknown_pool`: there is no such pool.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        "409": {description: "`not_scalable`: the pool has a list or is autoscaled.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/pools/{namespace}/{name}/list:
    parameters:
      - {name: namespace, in: path, required: true, schema: {type: string}}
      - {name: name, in: path, required: true, schema: {type: string}}
    put:
      operationId: importPool
      summary: Create a pool from a list, or replace its list. The body is limited to 2 MiB. Requires scope operator.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/PoolImport"}}}
      responses:
        "200": {description: The parsed list and its effect on the pool., content: {application/json: {schema: {$ref: "#/components/schemas/PoolImportResult"}}}}
        "422": {description: "`invalid_list`: no entry can be read. `invalid_pool`: the pool or its Secret was rejected. `not_permitted`: the API may not write to the namespace.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/traffic:
    get:
      operationId: getTraffic
      summary: Get a time series of all traffic, or of one pool, proxy, site or client. Requires scope read or operator.
      parameters:
        - $ref: "#/components/parameters/Window"
        - {name: pool, in: query, description: namespace/name, schema: {type: string}}
        - {name: proxy, in: query, description: namespace/name, schema: {type: string}}
        - {name: site, in: query, description: A host., schema: {type: string}}
        - {name: client, in: query, description: The name of a token., schema: {type: string}}
        - {name: before, in: query, description: List the last day's failed requests before this time. The counts are not affected., schema: {type: string, format: date-time}}
      responses:
        "200": {description: The time series. It is all zero for a name without traffic., content: {application/json: {schema: {$ref: "#/components/schemas/Traffic"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/usage:
    get:
      operationId: getUsage
      summary: Get stored daily totals of gateway traffic, health probes (the client `(probes)`) and instance time, and the byte limits. Scope read covers the pools of the token's namespaces, and every token sees its own usage.
      parameters:
        - {name: period, in: query, description: "today, yesterday, month, last-month, all, 7d, 2026-03, 2026-03-01 or 2026-03-01..2026-03-15, in UTC.", schema: {type: string, default: today}}
        - {name: compare, in: query, description: "A second period, or `previous`.", schema: {type: string}}
        - {name: pool, in: query, description: A name or namespace/name., schema: {type: string}}
        - {name: client, in: query, description: The name of a token., schema: {type: string}}
        - {name: site, in: query, description: "A host, or `(other)`.", schema: {type: string}}
        - {name: by, in: query, description: "Any of day, pool, client and site, separated by commas.", schema: {type: string, default: "pool,client,site"}}
        - {name: limit, in: query, schema: {type: integer, minimum: 0, default: 100}}
        - $ref: "#/components/parameters/Offset"
      responses:
        "200": {description: A page of totals., content: {application/json: {schema: {$ref: "#/components/schemas/Usage"}}}}
        default: {$ref: "#/components/responses/Problem"}
    put:
      operationId: importUsage
      summary: Restore rows that are grouped by day, pool, client and site. For each day, pool and client, the larger of the stored and the imported usage is retained. The body is limited to 2 MiB. Requires scope operator.
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, additionalProperties: false, properties: {rows: {type: array, items: {$ref: "#/components/schemas/UsageRow"}}}}}}
      responses:
        "204": {description: The rows are stored. Expired days were skipped.}
        default: {$ref: "#/components/responses/Problem"}
  /v1/sites:
    get:
      operationId: listSites
      summary: List sites, those with failing proxies first and then the busiest. Requires scope read or operator.
      parameters:
        - $ref: "#/components/parameters/Window"
        - $ref: "#/components/parameters/SiteSearch"
        - $ref: "#/components/parameters/SiteLimit"
        - $ref: "#/components/parameters/Offset"
      responses:
        "200": {description: A page of sites., content: {application/json: {schema: {$ref: "#/components/schemas/SiteList"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/sites/{host}:
    parameters:
      - {name: host, in: path, required: true, schema: {type: string}}
    get:
      operationId: getSite
      summary: Get a site with its proxies, the failing ones first. Requires scope read or operator.
      parameters:
        - $ref: "#/components/parameters/Window"
        - $ref: "#/components/parameters/SiteSearch"
        - $ref: "#/components/parameters/SiteLimit"
        - $ref: "#/components/parameters/Offset"
      responses:
        "200": {description: The site with a page of its proxies., content: {application/json: {schema: {$ref: "#/components/schemas/SiteDetails"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/leases:
    get:
      operationId: listLeases
      summary: List active leases, oldest first. A crawler token sees only its own.
      description: Each filter matches a whole value. An empty one matches every lease.
      parameters:
        - {name: client, in: query, allowEmptyValue: true, description: The name of the token that holds the lease., schema: {type: string}}
        - {name: target, in: query, allowEmptyValue: true, description: A host., schema: {type: string}}
        - {name: session, in: query, allowEmptyValue: true, schema: {type: string}}
        - {name: proxy, in: query, allowEmptyValue: true, description: "A name, namespace/name, an exit address, a host or host:port.", schema: {type: string}}
        - {name: pool, in: query, allowEmptyValue: true, description: "A name, or namespace/name.", schema: {type: string}}
        - {name: limit, in: query, description: "The page size. If set, the response includes `matches`, `reservation` and `canEnd`.", schema: {type: integer, minimum: 0}}
        - $ref: "#/components/parameters/Offset"
      responses:
        "200": {description: The active leases., content: {application/json: {schema: {$ref: "#/components/schemas/LeaseList"}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      operationId: acquireLease
      summary: Acquire one or more leases
      parameters:
        - name: Idempotency-Key
          in: header
          description: |
            Makes retries safe. The same key and body return the same leases, marked with Idempotency-Replayed, while
            all of them are active, and then 410 until 10 minutes after the last has ended. Errors are not stored. Keys are scoped to the token.
          schema: {type: string, minLength: 1, maxLength: 255, pattern: "^[ -~]+$"}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/AcquireRequest"}}}
      responses:
        "201":
          description: The lease with its connection details, or a list of leases if `count` is set.
          headers:
            Idempotency-Replayed: {description: Set when the response repeats an earlier grant for the same key., schema: {type: string, enum: ["true"]}}
          content: {application/json: {schema: {oneOf: [{$ref: "#/components/schemas/GrantedLease"}, {$ref: "#/components/schemas/LeaseBatch"}]}}}
        "409":
          description: |
            `no_match`: no proxy matches, or none became available in time. `key_in_use`: a request with the same
            Idempotency-Key is still waiting.
          headers:
            Retry-After: {$ref: "#/components/headers/RetryAfter"}
          content: {application/json: {schema: {oneOf: [{$ref: "#/components/schemas/NoMatch"}, {$ref: "#/components/schemas/OtherProblem"}]}}}
        "410":
          description: "`lease_ended`: a lease that was granted for the Idempotency-Key has ended. Acquire another with a new key."
          content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}
        "422": {description: "`key_reused`: the Idempotency-Key was used for another request.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        "429":
          description: |
            `quota_exceeded`: the token reached its limit of leases or waiting requests. `budget_exceeded`: the target reached
            its rate limit in the targets file. `too_many_keys`: the token has 100,000 stored Idempotency-Keys.
          headers:
            Retry-After: {$ref: "#/components/headers/RetryAfter"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/leases/{id}:
    parameters:
      - $ref: "#/components/parameters/LeaseID"
    delete:
      operationId: releaseLease
      summary: Release a lease. Idempotent.
      responses:
        "204": {description: The lease is released or did not exist.}
        default: {$ref: "#/components/responses/Problem"}
  /v1/leases/{id}/renew:
    parameters:
      - $ref: "#/components/parameters/LeaseID"
    post:
      operationId: renewLease
      summary: Renew a lease, by default for its current TTL. Renewing never shortens a lease.
      requestBody:
        content: {application/json: {schema: {$ref: "#/components/schemas/RenewRequest"}}}
      responses:
        "200": {description: The lease is renewed., content: {application/json: {schema: {$ref: "#/components/schemas/Renewed"}}}}
        "404": {description: "`unknown_lease`: the lease was released, expired long ago, or belongs to another client.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        "410": {description: "`lease_expired`: the lease expired. `proxy_gone`: the proxy was deleted or its address changed.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/leases/{id}/expire:
    parameters:
      - $ref: "#/components/parameters/LeaseID"
    post:
      operationId: expireLease
      summary: Free a lease's slot now, but accept reports on it for 10 more minutes. Idempotent.
      description: The timeline records that an operator has ended another client's lease.
      parameters:
        - {name: manual, in: query, description: "A person ends the lease, so the timeline also records an operator's own.", schema: {type: boolean}}
      responses:
        "204": {description: "The lease has ended, or is unknown to this token."}
        default: {$ref: "#/components/responses/Problem"}
  /v1/leases/{id}/report:
    parameters:
      - $ref: "#/components/parameters/LeaseID"
    post:
      operationId: reportLease
      summary: Report a result. Accepted until the lease is released, or for 10 minutes after it expires. The ID may be a Fairlead-Lease header of the gateway.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/ReportRequest"}}}
      responses:
        "204": {description: The report is recorded.}
        default: {$ref: "#/components/responses/Problem"}
  /v1/sessions/{name}/report:
    parameters:
      - {name: name, in: path, required: true, schema: {type: string}}
    post:
      operationId: reportSession
      summary: Report a result for the proxy that a session of this token uses. The default target is that of the session's latest lease.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/ReportRequest"}}}
      responses:
        "204": {description: The report is recorded.}
        "404": {description: "`unknown_session`: the token has no such session.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/gateway/reserve:
    post:
      operationId: gatewayReserve
      summary: Acquire a lease that the gateway reuses across requests. The gateway routes are not meant for other clients.
      requestBody: {required: true, content: {application/json: {schema: {type: object}}}}
      responses:
        "201": {description: The reservation., content: {application/json: {schema: {type: object}}}}
        "409": {description: No proxy is available., content: {application/json: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/gateway/sync:
    post:
      operationId: gatewaySync
      summary: Renew and release a gateway's reservations
      requestBody: {required: true, content: {application/json: {schema: {type: object}}}}
      responses:
        "200": {description: The token's name and quota and the lost reservations., content: {application/json: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/gateway/feed:
    post:
      operationId: gatewayFeed
      summary: Wait up to 5 s for changes of proxies, cooldowns and demand
      requestBody: {required: true, content: {application/json: {schema: {type: object}}}}
      responses:
        "200": {description: The changes since the cursor in the request., content: {application/json: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/gateway/turn:
    post:
      operationId: gatewayTurn
      summary: Wait until a further request in a tunnel fits the rates of its site
      requestBody: {required: true, content: {application/json: {schema: {type: object}}}}
      responses:
        "204": {description: The request is counted.}
        default: {$ref: "#/components/responses/Problem"}
  /v1/gateway/pace/wait:
    post:
      operationId: gatewayPaceWait
      summary: Wait for a turn at a site whose limit several gateways share
      requestBody: {required: true, content: {application/json: {schema: {type: object}}}}
      responses:
        "200": {description: The turn or the time until the next., content: {application/json: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/gateway/pace/observe:
    post:
      operationId: gatewayPaceObserve
      summary: End a turn with the site's response
      requestBody: {required: true, content: {application/json: {schema: {type: object}}}}
      responses:
        "200": {description: The request's next step., content: {application/json: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/gateway/pace/findings:
    post:
      operationId: gatewayPaceFindings
      summary: Publish the limits that a gateway has found by itself
      requestBody: {required: true, content: {application/json: {schema: {type: object}}}}
      responses:
        "204": {description: The findings are stored.}
        default: {$ref: "#/components/responses/Problem"}
  /v1/gateway/heartbeat:
    put:
      operationId: gatewayHeartbeat
      summary: Renew a gateway's share of the site limits
      requestBody: {required: true, content: {application/json: {schema: {type: object}}}}
      responses:
        "200": {description: The share and the sites to which it does not apply., content: {application/json: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/gateway/traffic/{batch}:
    parameters:
      - {name: batch, in: path, required: true, description: A random ID. Repeating it has no effect., schema: {type: string}}
    put:
      operationId: gatewayTraffic
      summary: Add a gateway's traffic counts to the statistics
      requestBody: {required: true, content: {application/json: {schema: {type: object}}}}
      responses:
        "204": {description: The batch is counted.}
        "403": {description: "`forbidden`: the caller has no recent lease on some of the proxies. The rest of the batch is counted.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/addons:
    get:
      operationId: listAddons
      summary: List add-ons, sorted by name. All add-on routes require scope read or operator, without a limit to namespaces.
      responses:
        "200": {description: The add-ons., content: {application/json: {schema: {$ref: "#/components/schemas/AddonList"}}}}
        "503": {$ref: "#/components/responses/NoAddons"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/addons/{name}:
    parameters:
      - $ref: "#/components/parameters/AddonName"
    get:
      operationId: getAddon
      summary: Get an add-on
      description: The response includes every change that finished before the request. While Kubernetes is unavailable, it is the last known state.
      responses:
        "200": {description: The add-on., content: {application/json: {schema: {$ref: "#/components/schemas/AddonDetails"}}}}
        "404": {$ref: "#/components/responses/UnknownAddon"}
        "503": {$ref: "#/components/responses/NoAddons"}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      operationId: deleteAddon
      summary: Delete an add-on, and optionally its objects. Idempotent. Requires scope operator.
      parameters:
        - {name: uninstall, in: query, description: Also delete the add-on's objects. By default they are retained., schema: {type: boolean, default: false}}
        - {name: allClusters, in: query, description: Also remove a definition that selects other clusters or may reach them., schema: {type: boolean, default: false}}
        - name: digest
          in: query
          description: |
            The `digest` of `GET /v1/addons/{name}/uninstall`. The uninstall is then refused if it would delete an object that the list lacks,
            or after any change to a list of more than 300 objects. If the objects cannot be listed, the response is 503 `objects_unavailable`.
          schema: {type: string}
      responses:
        "202": {description: Deletion has started., content: {application/json: {schema: {$ref: "#/components/schemas/AddonRemoval"}}}}
        "404": {$ref: "#/components/responses/UnknownAddon"}
        "409": {description: "`managed_in_git`: it is defined in git, but no GitSync manages it. `being_deleted`: a deletion with a different uninstall value is in progress. `no_inventory`: the list of objects to uninstall is lost. `other_clusters`: the definition selects other clusters too, or may reach them. `cannot_uninstall`: the add-on contains Fairlead itself. `other_objects`: more would be deleted than `digest` allows, and `plan` has the new list.", content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Problem"}, {type: object, properties: {plan: {$ref: "#/components/schemas/UninstallPlan"}}}]}}}}
        "424": {$ref: "#/components/responses/PushRejected"}
        "503": {$ref: "#/components/responses/NoAddons"}
        default: {$ref: "#/components/responses/Problem"}
    put:
      operationId: putAddon
      summary: Commit a new or changed definition. Requires the operator scope.
      description: |
        To replace a definition, send the `version` that `GET /v1/addons/{name}/definition` returned. If that file has changed
        since, the response is 409 `conflict`. After 502 `git_unavailable`, it is safe to repeat the request.
        A new definition without the field `clusters` gets 409 `other_clusters` if it may reach other clusters, unless `thisCluster`, `allClusters` or `dryRun` is set.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/AddonPut"}}}
      responses:
        "200": {description: "The committed definition.", content: {application/json: {schema: {$ref: "#/components/schemas/DefinitionCommit"}}}}
        "409": {$ref: "#/components/responses/DefinitionConflict"}
        "422": {$ref: "#/components/responses/InvalidDefinition"}
        "424": {$ref: "#/components/responses/PushRejected"}
        default: {$ref: "#/components/responses/Problem"}
    patch:
      operationId: patchAddon
      summary: Commit a change of settings, preserving the rest of the file. Requires the operator scope.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/AddonPatch"}}}
      responses:
        "200": {description: "The committed definition.", content: {application/json: {schema: {$ref: "#/components/schemas/DefinitionCommit"}}}}
        "409": {$ref: "#/components/responses/DefinitionConflict"}
        "422": {$ref: "#/components/responses/InvalidDefinition"}
        "424": {$ref: "#/components/responses/PushRejected"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/addons/{name}/definition:
    parameters:
      - $ref: "#/components/parameters/AddonName"
    get:
      operationId: getDefinition
      summary: Get the definition at the tip of its branch.
      responses:
        "200": {description: "The definition.", content: {application/json: {schema: {$ref: "#/components/schemas/Definition"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/addons/{name}/draft:
    parameters:
      - $ref: "#/components/parameters/AddonName"
    get:
      operationId: getDraft
      summary: Get the definition in the caller's proposed edit or in a proposed install, or else at the tip of its branch.
      responses:
        "200": {description: "The text and version that an edit starts from.", content: {application/json: {schema: {$ref: "#/components/schemas/Definition"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/addons/{name}/proposal:
    parameters:
      - $ref: "#/components/parameters/AddonName"
    get:
      operationId: getProposal
      summary: Get a change that waits to be merged, preferably the caller's.
      responses:
        "200": {description: "The last known state, checked at most every 15 seconds. The branch is empty if no change waits.", content: {application/json: {schema: {$ref: "#/components/schemas/Proposal"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/addons/{name}/pause:
    parameters:
      - $ref: "#/components/parameters/AddonName"
    put:
      operationId: pauseAddon
      summary: Pause an add-on in this cluster, without a commit. Requires the operator scope.
      responses:
        "200": {description: "The add-on.", content: {application/json: {schema: {$ref: "#/components/schemas/Addon"}}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      operationId: unpauseAddon
      summary: End the pause in this cluster. Requires the operator scope.
      responses:
        "200": {description: "The add-on.", content: {application/json: {schema: {$ref: "#/components/schemas/Addon"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/addons/{name}/revisions:
    parameters:
      - $ref: "#/components/parameters/AddonName"
    get:
      operationId: listRevisions
      summary: List the last 20 versions of the definition, newest first.
      responses:
        "200": {description: "The revisions.", content: {application/json: {schema: {type: object, required: [revisions], properties: {revisions: {type: array, items: {$ref: "#/components/schemas/DefinitionRevision"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/addons/{name}/rollback:
    parameters:
      - $ref: "#/components/parameters/AddonName"
    post:
      operationId: rollbackAddon
      summary: Commit the definition as it was at an earlier revision. Requires the operator scope.
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, required: [commit], properties: {commit: {type: string, minLength: 7}, version: {type: string}}}}}
      responses:
        "200": {description: "The committed definition.", content: {application/json: {schema: {$ref: "#/components/schemas/DefinitionCommit"}}}}
        "409": {$ref: "#/components/responses/DefinitionConflict"}
        "422": {$ref: "#/components/responses/InvalidDefinition"}
        "424": {$ref: "#/components/responses/PushRejected"}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      operationId: cancelRollback
      summary: Cancel an unfinished rollback to a stored release. Requires the operator scope.
      responses:
        "200": {description: "Whether the status reflects the cancellation.", content: {application/json: {schema: {type: object, required: [current], properties: {current: {type: boolean}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/addons/{name}/releases/{number}/rollback:
    parameters:
      - $ref: "#/components/parameters/AddonName"
      - {name: number, in: path, required: true, description: A number from the add-on's releases., schema: {type: integer}}
    post:
      operationId: planRollback
      summary: Plan a rollback to a stored release, and wait up to 10 seconds for the plan. Approving it starts the rollback. Idempotent. Requires the operator scope.
      responses:
        "200": {description: "Whether the status shows the plan of the rollback.", content: {application/json: {schema: {type: object, required: [current], properties: {current: {type: boolean}}}}}}
        "404": {description: "`unknown_revision`: the revision is not stored. `unknown_addon`: the add-on does not exist.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        "409": {description: "`suspended`, `being_deleted`: the add-on cannot be rolled back in that state. `cannot_roll_back`: the rollback cannot be planned, and is withdrawn.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/addons/{name}/diff:
    parameters:
      - $ref: "#/components/parameters/AddonName"
    get:
      operationId: compareReleases
      summary: Compare the objects and hooks of two stored releases, with secrets masked. Changes nothing. Requires the read scope.
      parameters:
        - {name: from, in: query, description: A number from the add-on's releases. Defaults to the one before `to`., schema: {type: integer}}
        - {name: to, in: query, description: A number from the add-on's releases. Defaults to the newest., schema: {type: integer}}
      responses:
        "200":
          description: The difference.
          content:
            application/json:
              schema:
                type: object
                required: [from, to, releases, items]
                properties:
                  from: {type: integer}
                  to: {type: integer}
                  releases: {type: array, items: {type: object}, description: "Both releases and those between them, oldest first. Each has the `sync` that created it, with its approver and commit, if that is still recorded."}
                  items: {type: array, items: {type: object}, description: "The objects that differ, in the form of a plan's items. The action is create, update or prune."}
        "404": {description: "`unknown_revision`: the revision is not stored. `unknown_addon`: the add-on does not exist.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/addons/{name}/eject:
    parameters:
      - $ref: "#/components/parameters/AddonName"
    post:
      operationId: ejectAddon
      summary: Write Helm's release record and delete the add-on without its objects. Requires the operator scope.
      parameters:
        - {name: allClusters, in: query, description: Also remove a definition that selects other clusters or may reach them., schema: {type: boolean, default: false}}
      responses:
        "202": {description: "The Addon is deleted once the record is written.", content: {application/json: {schema: {$ref: "#/components/schemas/AddonRemoval"}}}}
        "404": {$ref: "#/components/responses/UnknownAddon"}
        "409": {description: "`not_a_chart`, `not_synced`, `cannot_eject`, `being_deleted`, `managed_in_git`, `other_clusters`: the add-on cannot be ejected.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/addons/{name}/fetch:
    parameters:
      - $ref: "#/components/parameters/AddonName"
    post:
      operationId: fetchAddon
      summary: Read the add-on's definition and source past every cache, and wait up to a minute for the status. An automatic add-on applies what it finds, and a failed one is retried. It approves nothing. Requires the operator scope.
      responses:
        "200":
          description: What the add-on has found.
          content:
            application/json:
              schema:
                type: object
                required: [addon, message]
                properties:
                  addon: {$ref: "#/components/schemas/AddonDetails"}
                  plan: {type: string, description: The hash of the plan that an approval would apply.}
                  problem: {type: string, description: Why the add-on may not match git.}
                  message: {type: string, description: The result in a sentence.}
                  stopped: {type: boolean, description: "A person must act, for example by approving the plan."}
        "409": {description: "`suspended` or `being_deleted`.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/addons/{name}/refresh:
    parameters:
      - $ref: "#/components/parameters/AddonName"
    post:
      operationId: refreshAddon
      summary: Reconcile now, and wait up to 10 seconds for the status. Requires the operator scope.
      responses:
        "200": {description: "Whether the status reflects the refresh.", content: {application/json: {schema: {type: object, required: [current], properties: {current: {type: boolean}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/addons/{name}/plan:
    parameters:
      - $ref: "#/components/parameters/AddonName"
    get:
      operationId: getAddonPlan
      summary: Get the full plan of the next sync. The plan of a large chart can be tens of MB.
      parameters:
        - {name: format, in: query, description: Use text for human-readable output., schema: {enum: [json, text], default: json}}
      responses:
        "200":
          description: The plan.
          content:
            application/json: {schema: {$ref: "#/components/schemas/AddonPlan"}}
            text/plain: {schema: {type: string}}
        "404": {description: "`no_plan`: no plan is pending. `unknown_addon`: the add-on does not exist.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        "409": {description: "`suspended`: the add-on is suspended, so it was planned for this request, and that failed.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        "410": {description: "`plan_gone`: the plan is no longer stored.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        "503":
          description: "`busy`: too many plans are being read. `no_addons`: add-ons are disabled."
          headers:
            Retry-After: {$ref: "#/components/headers/RetryAfter"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/activity:
    get:
      operationId: listActivity
      summary: List syncs, approvals, rollbacks, heals, removals, replacements, pool changes and notifications, newest first. Requires scope read or operator.
      parameters:
        - {name: action, in: query, schema: {enum: [sync, approval, rollback, heal, removal, replacement, health, cooldown, lease, scale, edit, suspension, warning, import, notification, freeze]}}
        - {name: kind, in: query, schema: {enum: [Addon, GitSync, Proxy, ProxyPool, Provider, Cluster, Component, Certificate, Token, Site, Receiver]}}
        - {name: name, in: query, description: An object's name. A pool includes its members., schema: {type: string}}
        - {name: who, in: query, description: A part of the person's or commit author's name., schema: {type: string}}
        - {name: q, in: query, description: Words that must all occur in the entry., schema: {type: string}}
        - {name: since, in: query, description: An RFC 3339 time or an age such as 90m or 7d., schema: {type: string}}
        - {name: until, in: query, description: The end of the time range in the same format as since., schema: {type: string}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
        - {name: offset, in: query, schema: {type: integer, minimum: 0}}
      responses:
        "200": {description: A page of the timeline., content: {application/json: {schema: {$ref: "#/components/schemas/ActivityPage"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/addons/{name}/objects:
    parameters:
      - $ref: "#/components/parameters/AddonName"
    get:
      operationId: listAddonObjects
      summary: List the add-on's objects and existing hooks with their current health, unhealthy ones first.
      responses:
        "200":
          description: The objects.
          content:
            application/json: {schema: {type: object, required: [objects], properties: {objects: {type: array, items: {$ref: "#/components/schemas/ObjectHealth"}}}}}
        "404": {$ref: "#/components/responses/UnknownAddon"}
        "503": {description: "`objects_unavailable`: the worker or the cluster cannot be read.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/addons/{name}/objects/{kind}/{object}:
    parameters:
      - $ref: "#/components/parameters/AddonName"
      - {name: kind, in: path, required: true, description: "Such as Deployment.apps or deployment.", schema: {type: string}}
      - {name: object, in: path, required: true, schema: {type: string}}
    get:
      operationId: getAddonObject
      summary: Get one object's health, pods, Events and live YAML, with secrets masked.
      parameters:
        - {name: namespace, in: query, description: Defaults to the add-on's namespace if several objects match., schema: {type: string}}
      responses:
        "200": {description: The object., content: {application/json: {schema: {$ref: "#/components/schemas/LiveObject"}}}}
        "404": {description: "`unknown_addon`, or `unknown_object`: the add-on has no such object.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        "503": {description: "`objects_unavailable`: the worker or the cluster cannot be read.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/addons/{name}/logs:
    parameters:
      - $ref: "#/components/parameters/AddonName"
    get:
      operationId: getAddonLogs
      summary: Get the last lines of the add-on's failing containers and hooks, with secrets masked. Requires the operator scope.
      parameters:
        - {name: revision, in: query, description: Selects the lines that are stored with this revision instead of those of the live pods., schema: {type: integer, minimum: 1}}
        - {name: pod, in: query, description: Selects one of the add-on's pods even if it is not failing., schema: {type: string}}
        - {name: container, in: query, description: Selects the containers with this name even if they are not failing., schema: {type: string}}
      responses:
        "200": {description: The logs., content: {application/json: {schema: {$ref: "#/components/schemas/AddonLogs"}}}}
        "404": {description: "`unknown_addon`, `unknown_revision`, or `unknown_container`: the add-on has no such pod or container.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        "503": {description: "`objects_unavailable`: the worker or the cluster cannot be read.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/addons/{name}/uninstall:
    parameters:
      - $ref: "#/components/parameters/AddonName"
    get:
      operationId: planUninstall
      summary: List the objects that an uninstall would now delete, and those that it would retain. Changes nothing.
      responses:
        "200":
          description: The add-on's existing objects. A retained one has the reason in `note`.
          content: {application/json: {schema: {$ref: "#/components/schemas/UninstallPlan"}}}
        "404": {$ref: "#/components/responses/UnknownAddon"}
        "409": {description: "`cannot_uninstall`: the add-on contains Fairlead itself.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/images:
    get:
      operationId: listImages
      summary: List the container images in the objects and hooks that add-ons last applied, with secrets masked.
      parameters:
        - {name: addon, in: query, description: Limits the list to one add-on., schema: {type: string}}
      responses:
        "200":
          description: The images of each add-on.
          content:
            application/json: {schema: {type: object, required: [addons], properties: {addons: {type: array, items: {$ref: "#/components/schemas/AddonImages"}}}}}
        "404": {$ref: "#/components/responses/UnknownAddon"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/chart-versions:
    get:
      operationId: listChartVersions
      summary: Query the chart repositories of the add-ons for newer versions. Takes up to 25 seconds.
      responses:
        "200":
          description: An entry for each add-on that has source.helm or source.oci.semver.
          content:
            application/json: {schema: {type: object, required: [charts], properties: {charts: {type: array, items: {$ref: "#/components/schemas/ChartVersions"}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/addons/{name}/sync:
    parameters:
      - $ref: "#/components/parameters/AddonName"
    post:
      operationId: syncAddon
      summary: Approve the pending plan, or retry a failed add-on that has none. Only that plan is applied. Idempotent. Requires scope operator.
      requestBody:
        content: {application/json: {schema: {$ref: "#/components/schemas/SyncRequest"}}}
      responses:
        "202": {description: The approval is recorded in spec.approve. For a retry the plan is empty., content: {application/json: {schema: {$ref: "#/components/schemas/AddonApproval"}}}}
        "404": {$ref: "#/components/responses/UnknownAddon"}
        "409": {description: "`other_plan`: a different plan is pending. `hash_required`: the request names no plan, and the pending one could lose data. `no_plan`: no plan is pending. `suspended`, `being_deleted`: the add-on cannot be synced in that state.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
        "503": {$ref: "#/components/responses/NoAddons"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/catalog:
    get:
      operationId: getCatalog
      summary: List the add-ons offered for installation.
      responses:
        "200": {description: "The entries.", content: {application/json: {schema: {type: object, required: [entries], properties: {entries: {type: array, items: {$ref: "#/components/schemas/CatalogEntry"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/gitsyncs:
    get:
      operationId: listGitSyncs
      summary: List GitSyncs.
      responses:
        "200": {description: "For spec and status, see kubectl explain gitsync.", content: {application/json: {schema: {type: object, required: [gitSyncs], properties: {gitSyncs: {type: array, items: {type: object, properties: {name: {type: string}, uid: {type: string}, spec: {type: object}, status: {type: object}, proposals: {type: array, items: {$ref: "#/components/schemas/Proposal"}}}}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/gitsyncs/{name}/reach:
    parameters:
      - {name: name, in: path, required: true, schema: {type: string}}
    get:
      operationId: getInstallReach
      summary: List the clusters that a new definition may reach if it lacks the field clusters.
      responses:
        "200": {description: "The clusters at the tip of the branch. `possibleReach` is null if the GitSync has no `cluster`.", content: {application/json: {schema: {type: object, properties: {possibleReach: {oneOf: [{$ref: "#/components/schemas/Reach"}, {type: "null"}]}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/gitsyncs/{name}/sync:
    parameters:
      - {name: name, in: path, required: true, schema: {type: string}}
    post:
      operationId: syncGit
      summary: Sync from git now, or approve a pending mass removal by its hash. Requires the operator scope.
      requestBody:
        content: {application/json: {schema: {type: object, properties: {approveRemoval: {type: string}}}}}
      responses:
        "202": {description: "The sync was requested.", content: {application/json: {schema: {type: object, properties: {status: {type: string}, warning: {type: string, description: Why the sync cannot run now.}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/rollouts:
    get:
      operationId: getRollouts
      summary: Report what this cluster has run, for the clusters that follow it.
      parameters:
        - {name: addon, in: query, description: Only this add-on., schema: {type: string}}
      responses:
        "200":
          description: The report. An add-on that is not listed is not defined here.
          content:
            application/json:
              schema:
                type: object
                required: [time, gitSyncs, addons]
                properties:
                  time: {type: string, format: date-time, description: "This cluster's clock. While no worker runs, it is the time of the last heartbeat."}
                  outages:
                    type: array
                    description: The times in which no worker ran. The times of each soak and uninstall are moved forward by the outages that have ended since.
                    items:
                      type: object
                      properties:
                        from: {type: string, format: date-time}
                        to: {type: string, format: date-time, description: Absent while the outage lasts.}
                  clusterName: {type: string, description: "Like consoleURL and freeze, absent if it is not known, and with the parameter addon."}
                  unreachable: {type: object, additionalProperties: {type: string}, description: "By name, why a followed cluster could not be read at the last check. Absent with the parameter addon."}
                  consoleURL: {type: string}
                  freeze: {type: object, description: The response of GET /v1/freeze.}
                  gitSyncs:
                    type: array
                    items:
                      type: object
                      properties:
                        name: {type: string}
                        uid: {type: string}
                        repo: {type: string}
                        branch: {type: string}
                        commit: {type: string, description: The last commit that was synced.}
                        failing: {type: boolean}
                        skipped: {type: array, items: {type: string}, description: The add-ons whose definitions are invalid.}
                        intervalSeconds: {type: integer, description: How often the branch is polled.}
                        uninstalled: {type: array, items: {type: object}, description: The GitSync's status.uninstalled.}
                        syncedAt: {type: string, format: date-time, description: "When commit was synced."}
                        folder: {type: string, description: The folder of the definitions. A follower refuses a report without it as too old.}
                        recursive: {type: boolean}
                        error: {type: string, description: Why the GitSync is failing.}
                        skipReasons: {type: object, additionalProperties: {type: string}, description: Why each add-on in skipped is skipped.}
                        follows: {type: array, items: {type: string}, description: The names in spec.follow.}
                        pendingRemoval: {type: array, items: {type: string}, description: The add-ons whose removal waits for approval.}
                        heldUninstalls: {type: array, items: {type: object}, description: The GitSync's status.heldUninstalls.}
                        pins: {type: array, items: {type: object}, description: The GitSync's status.pins.}
                        unselected: {type: array, items: {type: string}, description: The add-ons whose definitions do not select this cluster.}
                        warning: {type: string, description: The GitSync's status.warning.}
                  addons: {type: array, items: {$ref: "#/components/schemas/Rollout"}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/clusters:
    get:
      operationId: listClusters
      summary: Compare the add-ons of the followed clusters, the peers and this cluster, which is last and whose name is empty.
      parameters:
        - {name: peers, in: query, description: "`false` omits the peers.", schema: {type: boolean}}
        - {name: wait, in: query, description: "`false` sends no request to other clusters. One without a recent reading has the error of its last probe, or else is `slow`.", schema: {type: boolean}}
      responses:
        "200":
          description: The clusters. One that is unreachable has an error.
          content:
            application/json:
              schema:
                type: object
                required: [clusters]
                properties:
                  clusters:
                    type: array
                    items:
                      type: object
                      properties:
                        name: {type: string}
                        url: {type: string}
                        role: {enum: [Followed, Peer, Self]}
                        clusterName: {type: string, description: The name that the cluster reports for itself.}
                        consoleURL: {type: string, description: An http or https URL.}
                        error: {type: string}
                        reportedAt: {type: string, format: date-time, description: When the cluster last answered.}
                        commits: {type: array, items: {type: string}, description: The distinct commits that its GitSyncs have read.}
                        slow: {type: boolean, description: "The cluster has not responded within a second (peers=false) or was not queried (wait=false), and no probe has recorded a failure."}
                        failingGitSyncs: {type: array, items: {type: string}}
                        warnings: {type: array, items: {type: string}, description: "Why it does not apply all of git, such as skipped files or an unreachable followed cluster."}
                        wave: {type: integer, description: "Counts from 1, and is higher than that of each cluster that it follows."}
                        freeze: {type: object, description: The response of GET /v1/freeze. Absent if it is not known.}
                        addons: {type: array, items: {$ref: "#/components/schemas/Rollout"}}
                  rows:
                    type: array
                    description: One row for each add-on, starting with those that need attention.
                    items:
                      type: object
                      properties:
                        addon: {type: string}
                        local: {type: boolean, description: This cluster has the add-on.}
                        differs: {type: boolean}
                        groups:
                          type: array
                          description: The clusters with equal states.
                          items:
                            type: object
                            properties:
                              clusters: {type: array, items: {type: string}}
                              label: {type: string, description: "Their names, or their number."}
                              members: {type: array, items: {type: integer}, description: Their indexes in the list of clusters.}
                              state: {type: string, description: "UpToDate, Pinned, Waiting, NeedsApproval, Rejected, Syncing, Failed, RolledBack, Suspended, InvalidDefinition, NotSelected or Unknown."}
                              message: {type: string, description: The reason for the state.}
                              pendingCommit: {type: string, description: "The commit that waits, has failed or was rolled back."}
                              pin: {type: string, description: "The fields of the source that an override sets, with their values."}
                              soakingIn: {type: string, description: The cluster in which the pending change is soaking.}
                              soakingUntil: {type: string, format: date-time, description: "When that soak ends, if that is known."}
                              lastKnownAt: {type: string, format: date-time, description: "For an unreachable cluster, the time of the report that had version and commit."}
                              differs: {type: boolean, description: "They are behind, run another chart version than most, or have a problem."}
                              version: {type: string}
                              commit: {type: string}
                              commitUnknown: {type: boolean, description: The version is only the source's revision.}
                              phase: {type: string, description: "The add-on's phase, NotDefined, or Unknown if the clusters are unreachable."}
                              health: {type: string}
                              tests: {type: string}
                              rolledBack: {type: boolean}
                              pending: {type: string}
                              waitingFor: {type: string}
                              until: {type: string, format: date-time}
        default: {$ref: "#/components/responses/Problem"}
  /v1/health:
    get:
      operationId: getHealth
      summary: Get the state of Temporal, the workers, the starter, the prober, the gateways and the lease store.
      description: >-
        Messages and GitSyncs require the read scope in all namespaces. While stalled is set, changes to add-ons, GitSyncs,
        pools and proxies are still accepted, and their responses have its text in the header Fairlead-Warning.
      parameters:
        - {name: check, in: query, schema: {type: boolean}, description: Respond with 503 component_down if a component is Down or Unknown.}
      responses:
        "200":
          description: The states.
          content:
            application/json:
              schema:
                type: object
                required: [components]
                properties:
                  components: {type: array, items: {$ref: "#/components/schemas/Component"}}
                  gitSyncs: {type: array, items: {$ref: "#/components/schemas/Component"}}
                  stalled: {type: string, description: Why changes cannot be carried out now.}
        default: {$ref: "#/components/responses/Problem"}
  /v1/attention:
    get:
      operationId: listAttention
      summary: List what needs a person, failures first and then the oldest first.
      description: >-
        Without the read scope in all namespaces, the list has only the pools, proxies and sites of the readable namespaces, the
        token's own limits, and the components without their messages.
      responses:
        "200":
          description: The list.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/Attention"}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/notifications/test:
    post:
      operationId: testNotifications
      summary: Send a test notification to every receiver. Requires the operator scope.
      responses:
        "200":
          description: The result for each receiver.
          content:
            application/json:
              schema:
                type: object
                required: [results]
                properties:
                  results:
                    type: array
                    items: {type: object, required: [receiver, delivered], properties: {receiver: {type: string}, delivered: {type: boolean}, message: {type: string}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/configuration:
    get:
      operationId: getConfiguration
      summary: List the collections that this API cannot change. Requires the read scope in all namespaces.
      responses:
        "200": {description: The list., content: {application/json: {schema: {type: object, required: [readOnly], properties: {readOnly: {type: array, items: {type: string, enum: [providers, receivers, targets, tokens]}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/tokens:
    get:
      operationId: listTokens
      summary: List the tokens, and those revoked since the API started. Requires the read scope in all namespaces.
      responses:
        "200": {description: The list., content: {application/json: {schema: {type: object, required: [tokens, since], properties: {tokens: {type: array, items: {$ref: "#/components/schemas/Token"}}, since: {type: string, format: date-time}}}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      operationId: createToken
      summary: Create a token. Requires the operator scope.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/TokenSpec"}}}}
      responses:
        "201": {description: The change is in force., content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Change"}, {type: object, properties: {secret: {type: string, description: Shown only once.}}}]}}}}
        "409": {$ref: "#/components/responses/NotChanged"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/tokens/{name}:
    parameters:
      - {name: name, in: path, required: true, schema: {type: string}}
    patch:
      operationId: setToken
      summary: Change a token's settings, and retain its secret. Requires the operator scope.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/TokenSettings"}}}}
      responses:
        "200": {description: The change is in force., content: {application/json: {schema: {$ref: "#/components/schemas/Change"}}}}
        "409": {$ref: "#/components/responses/NotChanged"}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      operationId: revokeToken
      summary: Revoke a token, and end its leases. Requires the operator scope.
      parameters:
        - {name: dryRun, in: query, description: Only describe the removal., schema: {type: boolean}}
      responses:
        "200": {description: What is removed., content: {application/json: {schema: {$ref: "#/components/schemas/Change"}}}}
        "409": {$ref: "#/components/responses/NotChanged"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/targets:
    get:
      operationId: listTargets
      summary: List the entries of the targets file. Requires the read scope in all namespaces.
      responses:
        "200": {description: The list., content: {application/json: {schema: {type: object, required: [targets], properties: {targets: {type: array, items: {$ref: "#/components/schemas/ConfiguredSite"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/targets/{name}:
    parameters:
      - {name: name, in: path, required: true, schema: {type: string}}
    patch:
      operationId: setTarget
      summary: Change or add the entry of a host or pattern. Requires the operator scope.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/SiteChange"}}}}
      responses:
        "200": {description: The change is in force., content: {application/json: {schema: {$ref: "#/components/schemas/Change"}}}}
        "409": {$ref: "#/components/responses/NotChanged"}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      operationId: removeTarget
      summary: Remove the entry of a host or pattern. Requires the operator scope.
      parameters:
        - {name: dryRun, in: query, description: Only describe the removal., schema: {type: boolean}}
      responses:
        "200": {description: What is removed., content: {application/json: {schema: {$ref: "#/components/schemas/Change"}}}}
        "409": {$ref: "#/components/responses/NotChanged"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/providers:
    get:
      operationId: listProviders
      summary: List the providers. Requires the read scope in all namespaces.
      responses:
        "200": {description: The list., content: {application/json: {schema: {type: object, required: [providers], properties: {providers: {type: array, items: {$ref: "#/components/schemas/Provider"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      operationId: addProvider
      summary: Check a provider, and add it. Requires the operator scope.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/ProviderSpec"}}}}
      responses:
        "201": {description: The change is in force., content: {application/json: {schema: {$ref: "#/components/schemas/Change"}}}}
        "409": {$ref: "#/components/responses/NotChanged"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/providers/{name}:
    parameters:
      - {name: name, in: path, required: true, schema: {type: string}}
    patch:
      operationId: setProvider
      summary: Check a provider with new settings, and change it. Requires the operator scope.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/ProviderSettings"}}}}
      responses:
        "200": {description: The change is in force., content: {application/json: {schema: {$ref: "#/components/schemas/Change"}}}}
        "409": {$ref: "#/components/responses/NotChanged"}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      operationId: removeProvider
      summary: Remove a provider that has no instances, and its stored credential. Requires the operator scope.
      parameters:
        - {name: dryRun, in: query, description: Only describe the removal., schema: {type: boolean}}
      responses:
        "200": {description: What is removed., content: {application/json: {schema: {$ref: "#/components/schemas/Change"}}}}
        "409": {$ref: "#/components/responses/NotChanged"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/receivers:
    get:
      operationId: listReceivers
      summary: List the receivers of notifications. Requires the read scope in all namespaces.
      responses:
        "200": {description: The list., content: {application/json: {schema: {type: object, required: [receivers], properties: {receivers: {type: array, items: {$ref: "#/components/schemas/Receiver"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      operationId: addReceiver
      summary: Add a receiver of notifications. Requires the operator scope.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/ReceiverSpec"}}}}
      responses:
        "201": {description: The change is in force., content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Change"}, {type: object, properties: {signingKey: {type: string, description: Shown only once.}}}]}}}}
        "409": {$ref: "#/components/responses/NotChanged"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/receivers/{name}:
    parameters:
      - {name: name, in: path, required: true, schema: {type: string}}
    delete:
      operationId: removeReceiver
      summary: Remove a receiver and its Secret. Requires the operator scope.
      parameters:
        - {name: dryRun, in: query, description: Only describe the removal., schema: {type: boolean}}
      responses:
        "200": {description: What is removed., content: {application/json: {schema: {$ref: "#/components/schemas/Change"}}}}
        "409": {$ref: "#/components/responses/NotChanged"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/freeze:
    get:
      operationId: getFreeze
      summary: Get the state of the freeze.
      responses:
        "200": {$ref: "#/components/responses/Freeze"}
        default: {$ref: "#/components/responses/Problem"}
    put:
      operationId: freeze
      summary: Stop all changes to add-ons. Requires the operator scope.
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, required: [reason], properties: {reason: {type: string}}}}}
      responses:
        "200": {$ref: "#/components/responses/Freeze"}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      operationId: unfreeze
      summary: End the freeze. Requires the operator scope.
      responses:
        "200": {$ref: "#/components/responses/Freeze"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/webhooks/{host}:
    parameters:
      - {name: host, in: path, required: true, schema: {enum: [github, gitlab, gitea, bitbucket, azure]}}
    post:
      operationId: receiveWebhook
      summary: Receive a push webhook of up to 25 MiB, authenticated by X-Hub-Signature-256, X-Gitlab-Token, X-Gitea-Signature, X-Hub-Signature or X-Fairlead-Token.
      security: []
      responses:
        "202": {description: "The GitSyncs that will sync.", content: {application/json: {schema: {type: object, required: [gitSyncs], properties: {gitSyncs: {type: array, items: {type: string}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/gateway:
    get:
      operationId: locateGateway
      summary: Get the gateway's URL, for `fairlead connect`. Requires the crawler or operator scope.
      parameters:
        - {name: pool, in: query, allowEmptyValue: true, description: "The value of a login's option pool. The response is 404 if the caller has no such pool.", schema: {type: string}}
      responses:
        "200":
          description: The gateway.
          content:
            application/json:
              schema:
                type: object
                properties:
                  url: {type: string, description: "The proxy URL without a login, for the host in the request. For a separate gateway, the API's --gateway-url, if any."}
                  opaque: {type: boolean, description: The gateway is known to have no CA for interception.}
                  reachesLoopback: {type: boolean, description: "One of the caller's proxies, in the given pools, fetches from the loopback interface of the server's machine."}
                  reachesPrivate: {type: boolean, description: "All the caller's proxies in those pools have private addresses."}
        default: {$ref: "#/components/responses/Problem"}
  /v1/whoami:
    get:
      operationId: whoami
      summary: Get the name, scopes and namespaces of the caller's token.
      responses:
        "200":
          description: The caller.
          content:
            application/json:
              schema:
                type: object
                required: [name, scopes]
                properties:
                  name: {type: string}
                  scopes: {type: array, items: {type: string}}
                  namespaces: {type: array, items: {type: string}, description: The namespaces whose proxies the caller sees. Absent means all.}
                  readNamespaces: {type: array, items: {type: string}, description: The namespaces to which the read scope is limited.}
        default: {$ref: "#/components/responses/Problem"}
components:
  securitySchemes:
    token: {type: http, scheme: bearer, description: "The header `Fairlead-Token: TOKEN` also works, and takes precedence. Kubernetes' Service proxy passes it on."}
  parameters:
    AddonName: {name: name, in: path, required: true, schema: {type: string}}
    Window: {name: window, in: query, schema: {enum: [hour, day], default: hour}}
    SiteSearch: {name: search, in: query, allowEmptyValue: true, description: "Words in the host, or in a proxy's name or exit address.", schema: {type: string}}
    SiteLimit: {name: limit, in: query, schema: {type: integer, minimum: 0, default: 100}}
    Offset: {name: offset, in: query, schema: {type: integer, minimum: 0, default: 0}}
    LeaseID: {name: id, in: path, required: true, schema: {type: string}}
  headers:
    RetryAfter: {description: Seconds to wait before retrying., schema: {type: integer, minimum: 1}}
  responses:
    Problem: {description: The request failed., headers: {Retry-After: {$ref: "#/components/headers/RetryAfter"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
    NoAddons: {description: "`no_addons`: add-ons are disabled, or the Addon CRD is not installed. The general 503 codes also apply.", headers: {Retry-After: {$ref: "#/components/headers/RetryAfter"}}, content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
    Freeze: {description: The state of the freeze., content: {application/json: {schema: {type: object, required: [frozen], properties: {frozen: {type: boolean}, reason: {type: string}, who: {type: string}, since: {type: string, format: date-time}}}}}}
    NotChanged: {description: "`chart_owned`: set `values` in the Helm chart instead; `secret` is then the new token. Also `entry_exists`, `entry_in_use`, `unusable_file` and `not_managed`.", content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Problem"}, {type: object, properties: {values: {type: string}, secret: {type: string}}}]}}}}
    UnknownAddon: {description: "`unknown_addon`: there is no such add-on.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
    DefinitionConflict: {description: "`conflict`: the file is at another version, given in current. `not_in_git`: the Addon was not created from git. `no_gitsync`: no GitSync is selected. `duplicate_definition`: several files define the add-on.", content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Problem"}, {type: object, properties: {current: {$ref: "#/components/schemas/Definition"}}}]}}}}
    InvalidDefinition: {description: "`invalid_definition`: the message gives each line and cause.", content: {application/json: {schema: {$ref: "#/components/schemas/Problem"}}}}
    PushRejected: {description: "`push_rejected`: the git server refused the commit, and the message gives its reason. If `proposal` is set, the change waits there to be merged.", content: {application/json: {schema: {allOf: [{$ref: "#/components/schemas/Problem"}, {type: object, properties: {proposal: {$ref: "#/components/schemas/Proposal"}}}]}}}}
  schemas:
    Change:
      type: object
      required: [message]
      properties:
        message: {type: string}
        warnings: {type: array, items: {type: string}}
    TokenSettings:
      type: object
      description: The fields of TokenSpec. An omitted one is retained, and 0, an empty string or an empty list removes it.
      properties:
        scopes: {type: array, items: {type: string}}
        namespaces: {type: array, items: {type: string}}
        maxLeases: {type: integer}
        maxWaiting: {type: integer}
        dailyBytes: {type: string}
        monthlyBytes: {type: string}
        resetDay: {type: integer}
    ProviderSettings:
      type: object
      description: The fields of ProviderSpec that can change. In a request, an omitted list is retained, and any other is replaced.
      properties:
        locations: {type: array, items: {type: string}}
        sshKeys: {type: array, items: {type: string}}
        subnets: {type: array, items: {type: string}}
        allowedClients: {type: array, items: {type: string}}
        addresses: {type: array, items: {type: string}}
        allowDestinations: {type: array, items: {type: string}}
    TokenSpec:
      type: object
      required: [name]
      properties:
        name: {type: string}
        scopes: {type: array, items: {type: string}, description: "crawler, read or operator. The default is crawler."}
        namespaces: {type: array, items: {type: string}}
        maxLeases: {type: integer}
        maxWaiting: {type: integer}
        dailyBytes: {type: string, description: "A size such as 500MB."}
        monthlyBytes: {type: string}
        resetDay: {type: integer}
    Token:
      allOf:
        - {$ref: "#/components/schemas/TokenSpec"}
        - type: object
          properties:
            lastUsed: {type: string, format: date-time}
            revoked: {type: boolean}
            fixed: {type: boolean, description: "The Helm chart defines the token."}
            attempts:
              description: Who presented the token after it was revoked, latest first.
              type: array
              items: {type: object, required: [from, count, last], properties: {from: {type: string}, gateway: {type: boolean}, count: {type: integer}, last: {type: string, format: date-time}}}
    ConfiguredSite:
      type: object
      required: [target, settings]
      properties:
        target: {type: string}
        settings: {type: string, description: "For people."}
        fixed: {type: boolean, description: "The Helm chart defines the entry."}
        description: {type: string, description: "What applies to the site, in sentences."}
        own: {$ref: "#/components/schemas/SiteChange", description: "The limits that the entry itself sets, and includeSubdomains."}
        bans: {type: array, items: {type: string}, description: "The entry's own ban rules, each on one line."}
    SiteChange:
      type: object
      properties:
        inherit: {type: boolean, description: Take the settings that the entry lacks from the next less specific one. A new entry has it by default.}
        includeSubdomains: {type: boolean}
        perMinute: {type: number}
        perProxyPerMinute: {type: number}
        maxConcurrent: {type: integer}
        requestsPerTunnel: {type: integer}
        slowDown: {type: boolean}
        replay: {type: boolean}
        plain: {type: boolean}
        retryAfter: {type: string}
        pool: {type: string}
        block: {type: boolean}
        intercept: {type: boolean}
        requireIntercept: {type: boolean}
        insecureSkipVerify: {type: boolean}
        banStatus: {type: array, items: {type: integer}, description: "With banHeader and banBody, one ban rule to add."}
        banHeader: {type: string}
        banBody: {type: string, description: Case-sensitive.}
        removeBan: {type: string, description: "One ban rule to remove, as the entry's `bans` in GET /v1/targets has it."}
        unset: {type: array, items: {type: string}, description: "Settings to remove first, such as perMinute or bans."}
        dryRun: {type: boolean}
    ProviderSpec:
      type: object
      required: [name, type]
      properties:
        name: {type: string}
        type: {type: string, description: "hetzner, ec2, gcp or own."}
        credential: {type: string, writeOnly: true, description: "Hetzner's token, a Google service account's JSON key, the secret of accessKeyID, or the text of an AWS credentials file."}
        accessKeyID: {type: string}
        replaceCredential: {type: boolean, description: "Give an existing provider this credential, and retain its settings."}
        machineCredentials: {type: boolean, description: "Use the server's own identity. Excludes credential and endpoint."}
        locations: {type: array, items: {type: string}}
        sshKeys: {type: array, items: {type: string}}
        region: {type: string}
        subnets: {type: array, items: {type: string}}
        project: {type: string}
        allowedClients: {type: array, items: {type: string}}
        endpoint: {type: string}
        addresses: {type: array, items: {type: string}}
        allowDestinations: {type: array, items: {type: string}}
    Provider:
      type: object
      required: [name, type, ready, instances]
      properties:
        name: {type: string}
        type: {type: string}
        ready: {enum: ["True", "False", Unknown]}
        message: {type: string}
        instances: {type: integer}
        pools: {type: array, items: {type: string}}
        settings: {$ref: "#/components/schemas/ProviderSettings"}
    ReceiverSpec:
      type: object
      required: [name, url]
      properties:
        name: {type: string}
        url: {type: string, writeOnly: true}
        format: {type: string, description: "json or slack."}
        signingKey: {type: string, writeOnly: true, description: "By default, the API generates one."}
        types: {type: array, items: {type: string}}
    Receiver:
      type: object
      required: [name]
      properties:
        name: {type: string}
        format: {type: string}
        types: {type: array, items: {type: string}}
        fixed: {type: boolean, description: "Named by --notify or the chart."}
        problem: {type: string}
    Attention:
      type: object
      required: [type, severity, title, kind, name, page]
      properties:
        type: {type: string, description: "The type of the notification, such as sync-failed. Some types send none, such as object-uncorrectable."}
        severity: {enum: [Failure, Warning]}
        title: {type: string}
        kind: {enum: [Addon, GitSync, ProxyPool, Proxy, Provider, Site, Component, Certificate, Token, Receiver, Workflow]}
        namespace: {type: string}
        name: {type: string}
        message: {type: string}
        since: {type: string, format: date-time}
        nextAttempt: {type: string, format: date-time}
        retry: {type: string, description: "The schedule of automatic attempts. Without this or nextAttempt, there are none."}
        remedy: {type: string, description: Commands are in backticks.}
        page: {type: string, description: The path of a page of the console.}
        commit: {$ref: "#/components/schemas/CommitRef"}
    CommitRef:
      type: object
      required: [id]
      properties:
        id: {type: string}
        author: {type: string}
        subject: {type: string}
        url: {type: string, description: The commit's page on its git host.}
        reported: {type: string, description: Whether the commit has a status that tells its author the outcome.}
    Component:
      type: object
      required: [name, state]
      properties:
        name: {type: string}
        state: {enum: [Up, Down, Unknown, NotConfigured]}
        starting: {type: boolean, description: The state is unknown only because the first heartbeat is not yet due.}
        warning: {type: string, description: "A problem that the component has found and that does not change its state, such as clock skew."}
        message: {type: string}
    Rollout:
      type: object
      required: [name, phase, running]
      properties:
        name: {type: string}
        gitSync: {type: string}
        phase: {type: string}
        health: {type: string}
        tests: {enum: [Pending, Passed, Failed]}
        rolledBack: {type: boolean}
        leaving: {type: boolean, description: "The Addon is being deleted, or its uninstall waits."}
        running: {type: string}
        commit: {type: string, description: "The last commit that changed what runs."}
        version: {type: string}
        pending: {type: string}
        pendingVersion: {type: string}
        pendingCommit: {type: string, description: "The commit whose change is not applied yet, or was rolled back."}
        hold: {type: object, description: The Addon's status.hold.}
        message: {type: string, description: "Why the add-on was rolled back, or else why it is not Synced."}
        newerWaits: {type: string, description: "What the newest commit waits for, while the add-on is left at an earlier one."}
        outdated: {type: boolean, description: The status does not reflect the spec yet.}
        unreadable: {type: boolean, description: "The Addon has a malformed value, so its status is no longer updated."}
        waitingFor: {type: string}
        until: {type: string, format: date-time}
        files: {type: object, description: The fields of the spec that select files in source.git.}
        runs:
          type: array
          description: The releases that were healthy and tested, and were not rolled back, oldest first.
          items:
            type: object
            properties:
              revision: {type: string}
              firstCommit: {type: string}
              lastCommit: {type: string}
              sourceCommit: {type: string}
              healthySince: {type: string, format: date-time, description: Set for the running release.}
              healthySeconds: {type: integer, description: Set for a release that an upgrade replaced.}
              current: {type: boolean, description: The release is running and matches its definition.}
        unrun: {type: array, items: {type: object}, description: "The Addon's status.unrun."}
        assumed: {type: string, description: A message that names the kinds whose health is only assumed.}
        rendered: {type: object, description: "The Addon's status.rendered, in the format of content."}
        content:
          type: object
          description: The Addon's status.content, and the state of the running release.
          properties:
            observedGeneration: {type: integer}
            chart: {type: string}
            sourceCommit: {type: string}
            partial: {type: boolean, description: The add-on had content before the first record.}
            rejected: {type: string, description: Digests from dropped records whose content was never healthy.}
            records:
              type: array
              description: The versions of the content, oldest first.
              items:
                type: object
                properties:
                  digests: {type: string, description: All inputs for the last record; otherwise the difference from the next.}
                  commit: {type: string, description: The first digits of the commit that brought this version.}
                  at: {type: string, format: date-time}
                  attempted: {type: boolean}
                  failed: {type: boolean}
                  hash: {type: string}
                  healthySeconds: {type: integer}
            current: {type: boolean, description: The last record describes the add-on's present definition.}
            healthyHash: {type: string, description: The hash of the running release if that is healthy and tested.}
            healthySince: {type: string, format: date-time}
    Status:
      type: object
      required: [status]
      properties:
        status: {type: string}
    Problem:
      type: object
      required: [error, message]
      properties:
        error: {type: string, description: Machine-readable error code., examples: [unknown_lease]}
        message: {type: string, description: The cause and the remedy.}
        field: {type: string, description: "The wrong field of a request that changes a setting, if one is known.", examples: [pricePerGB]}
        unsupported: {type: boolean, description: "The API does not know the route, a field or a parameter, so it may be older than the client."}
        requestID: {type: string}
        retryAfterSeconds: {type: integer, minimum: 1, description: Same as the Retry-After header. Some 503 responses set only the header.}
    OtherProblem:
      description: Any error other than no_match.
      allOf:
        - $ref: "#/components/schemas/Problem"
        - {type: object, properties: {error: {not: {const: no_match}}}}
    NoMatch:
      type: object
      description: "`considered` counts the proxies that match the selector and schemes, and is the sum of the other five counts."
      required: [error, message, considered, atCapacity, inCooldown, unhealthy, draining, unusable]
      properties:
        error: {const: no_match}
        message: {type: string}
        requestID: {type: string}
        retryAfterSeconds: {type: integer, minimum: 1, description: Seconds to wait before retrying. Absent if no proxy matches.}
        considered: {type: integer}
        atCapacity: {type: integer}
        inCooldown: {type: integer, description: "Cooling down, or recently reported as unreachable by this client."}
        unhealthy: {type: integer}
        draining: {type: integer, description: About to be replaced.}
        unusable:
          type: integer
          description: Skipped because their credentials Secret is missing, invalid or out of date. The message names one and the remedy.
    Proxy:
      type: object
      required: [namespace, name, mode, phase, healthy, lendable, scheme, host, port, attributes, latencyMillis, activeLeases, maxLeases]
      properties:
        namespace: {type: string}
        name: {type: string}
        mode: {enum: [Managed, External]}
        provider: {type: string}
        phase: {type: string}
        reason: {type: string}
        message: {type: string, description: "Why the proxy is not ready, or a warning from its health check."}
        healthy: {type: boolean}
        lendable: {type: boolean, description: "Whether the proxy accepts new leases, subject to capacity and cooldowns."}
        scheme: {enum: [http, https, socks5]}
        host: {type: string}
        port: {type: integer}
        attributes: {type: object, additionalProperties: {type: string}}
        latencyMillis: {type: integer}
        exitIP: {type: string, description: "The address that the latest probe saw, or else the one that the provider assigned."}
        sameExitAs: {type: string, description: "Another proxy with this exit address, as namespace/name."}
        activeLeases: {type: integer}
        maxLeases: {type: integer}
        coolingDown: {type: integer, description: The number of cooldowns that prevent leases now.}
        activeCooldowns: {type: array, items: {$ref: "#/components/schemas/Cooldown"}, description: The ten active cooldowns that end last.}
    ProxyDetails:
      allOf:
        - $ref: "#/components/schemas/Proxy"
        - type: object
          required: [cooldowns, bans]
          properties:
            cooldowns: {type: array, items: {$ref: "#/components/schemas/Cooldown"}, description: Sorted by end time.}
            bans: {type: integer, description: Bans reported for this address within spec.replacement.bans.window. It stops at the limit; 0 if no limit is set.}
            inheritedBan: {type: boolean, description: A Managed proxy with that limit is cooling down for a ban that came with its address.}
            endedLeases: {type: integer, description: "The leases that the deletion of the Proxy has ended. Absent if it is not being deleted, or if the API's leader has changed since."}
    Cooldown:
      type: object
      required: [target, result, until, strikes, trial]
      properties:
        target: {type: string, description: "A host, `*` for all targets, or empty for leases without a target."}
        result: {enum: [rate_limited, banned], description: The report that started the cooldown; rate_limited if an operator started it.}
        until: {type: string, format: date-time, description: "When the cooldown ends. After a ban, a trial lease follows."}
        strikes: {type: integer, description: Consecutive bans.}
        trial: {type: boolean, description: A trial lease is testing whether the ban is over.}
        setBy: {type: string, description: The operator who set `until`. Absent if a report did.}
    AddressBans:
      type: object
      additionalProperties: false
      required: [bans]
      properties:
        bans: {type: array, items: {$ref: "#/components/schemas/AddressBan"}}
    AddressBan:
      type: object
      additionalProperties: false
      required: [target, proxy, endpoint, bannedAt, until, strikes]
      properties:
        exitIP: {type: string, description: "Omitted if it was unknown. The ban then applies only to a proxy with the same name and endpoint."}
        target: {type: string, description: "A host, or empty for leases without a target."}
        proxy: {type: string, description: The namespace/name of the proxy on which the ban was reported.}
        endpoint: {type: string, description: "That proxy's scheme://host:port."}
        bannedAt: {type: string, format: date-time}
        until: {type: string, format: date-time, description: When the cooldown ends.}
        strikes: {type: integer, minimum: 0, maximum: 1000, description: Consecutive bans; 0 once the ban is lifted.}
        allNamespaces: {type: boolean, description: A provider assigned exitIP. Otherwise the ban applies only in the namespace of the proxy.}
    RestRequest:
      type: object
      additionalProperties: false
      required: [seconds]
      properties:
        target: {type: string, maxLength: 253, description: "A host, or `*` for all targets. Omit for leases without a target."}
        seconds: {type: integer, minimum: 1, maximum: 86400}
        strikes: {type: integer, minimum: 0, maximum: 1000, description: "If positive, the cooldown counts as the last of this many consecutive bans, and a trial follows it."}
    ProxyList:
      type: object
      required: [proxies, count]
      properties:
        proxies: {type: array, items: {$ref: "#/components/schemas/Proxy"}}
        count: {type: integer}
        summary:
          type: object
          description: Present if limit is set. Except for matches, it covers the proxies selected by namespace, attributes and healthy alone.
          properties:
            matches: {type: integer, description: The matching proxies on all pages.}
            phases: {type: object, additionalProperties: {type: integer}}
            coolingDown: {type: integer}
            activeLeases: {type: integer}
            capacity: {type: integer, description: The sum of maxLeases over the proxies that accept leases.}
    Pool:
      type: object
      required: [namespace, name, desired, ready, updated, draining]
      properties:
        uid: {type: string, description: The UID of the ProxyPool.}
        namespace: {type: string}
        name: {type: string}
        provider: {type: string}
        list:
          type: object
          properties:
            secret: {type: string}
            host: {type: string, description: The host of list.url.}
            link: {type: boolean, description: The Secret holds a link from which the list is downloaded.}
            readAt: {type: string, format: date-time, description: When the list was last read successfully.}
            problem: {type: string, description: Why the latest attempt to read the list failed.}
            invalidLines: {type: integer}
        autoscaled: {type: boolean}
        desired: {type: integer}
        ready: {type: integer}
        updated: {type: integer}
        draining: {type: integer}
        reason: {type: string}
        message: {type: string}
        exitsRotate:
          type: object
          description: Set if members change their exit address with each connection, but the pool is not marked as rotating.
          properties:
            reason: {type: string, description: AllProxies or SomeProxies.}
            message: {type: string}
        warning: {type: string, description: "Set if the caller can see a pool of the same name in another namespace, or has scaled a pool that another tool manages."}
        settings: {$ref: "#/components/schemas/PoolSettings"}
    PoolSettings:
      type: object
      description: In a request, an omitted setting is retained, and an empty string removes it. Unknown fields are rejected.
      properties:
        provider: {type: string}
        replicas: {type: integer, description: A fixed size. It ends autoscaling.}
        min: {type: integer, description: "Starts autoscaling, like max and idleAfter. Defaults to 0."}
        max: {type: integer, description: Defaults to the current size.}
        idleAfter: {type: string, description: A duration such as 10m.}
        wakeTo: {type: integer, description: "The smallest size while the pool is in use. With it, requests that wait for a rate of each address count as demand. When autoscaling starts, it defaults to the current size. 0 removes it."}
        maxLeases: {type: integer}
        replaceAfterBans: {type: integer, description: 0 removes it and banWindow.}
        banWindow: {type: string}
        probeInterval: {type: string}
        currency: {type: string}
        pricePerGB: {type: string, description: A decimal such as 3.50.}
        pricePerHour: {type: string}
        pricePerMonth: {type: string}
        dailyLimit: {type: string, description: A size such as 50GB.}
        monthlyLimit: {type: string}
        resetDay: {type: integer, description: 0 removes it.}
        exclude: {type: array, items: {type: string}, description: "Members of a list to exclude, each by name, host or host:port. A response has all that are excluded."}
        include: {type: array, items: {type: string}, description: Members to exclude no longer.}
    PoolList:
      type: object
      required: [pools, importNamespace]
      properties:
        pools: {type: array, items: {$ref: "#/components/schemas/Pool"}}
        importNamespace: {type: string, description: The namespace that the console proposes for an import.}
    PoolImport:
      type: object
      additionalProperties: false
      description: Set list, file or link. Omitted settings retain the pool's values, except for format.
      properties:
        list: {type: string, description: The text of the list.}
        file: {type: string, description: "A file in base64, which may be UTF-16 or gzip-compressed."}
        link: {type: string, writeOnly: true, description: "A URL from which the pool downloads its list. It is stored in a Secret, and not downloaded by this request, so the result has no entries, and counts all those of a stored list as removed."}
        refreshInterval: {type: string, description: "The time between the downloads of link, such as 1h. Defaults to 10m."}
        login: {type: string, writeOnly: true, description: "user:password for the entries that have none. It is stored in a Secret. The value none removes it."}
        add: {type: boolean, description: Retain the entries of the current list.}
        scheme: {type: string, description: "http, https or socks5, for entries that do not specify a scheme."}
        format: {type: string, description: "The fields of an entry in order, such as user:password:host:port."}
        attributes: {type: object, additionalProperties: {type: string}}
        maxLeases: {type: integer}
        rotating: {type: boolean}
        probeURL: {type: string}
        dryRun: {type: boolean, description: Validate the import and store nothing.}
    PoolImportResult:
      type: object
      required: [created, proxies, entries, added, removed, duplicates, invalidLines]
      properties:
        created: {type: boolean, description: The pool did not exist.}
        markedRotating: {type: boolean, description: "The new pool is rotating, because a login has a placeholder and the request omits rotating."}
        proxies: {type: integer}
        entries:
          type: array
          description: The first 100 entries in sorted order, without credentials.
          items: {type: object, properties: {scheme: {type: string}, host: {type: string}, port: {type: integer}, hasLogin: {type: boolean}, attributes: {type: object, additionalProperties: {type: string}}}}
        added: {type: integer, description: Members that the list creates.}
        removed: {type: integer, description: Members that the list deletes.}
        excluded: {type: integer, description: Entries that the pool excludes.}
        duplicates: {type: integer}
        invalidLines: {type: integer}
        errors: {type: array, items: {type: string}, description: The first 20 invalid lines.}
        warning: {type: string}
    TrafficCounts:
      type: object
      description: A request counts once for each proxy that a gateway tried, and so does each lease report.
      required: [requests, succeeded, banned, rateLimited, httpErrors, failed, reported, tunnels, tunnelsFailed, bytesSent, bytesReceived, latencyMillis, refused, waitMillis]
      properties:
        requests: {type: integer, description: The sum of the next five fields.}
        succeeded: {type: integer, description: "A status below 400, and no ban rule matches."}
        banned: {type: integer, description: "Status 403, or a ban rule matches, unless the gateway has found the refusal to be a limit or to concern its page."}
        rateLimited: {type: integer, description: Status 429.}
        httpErrors: {type: integer, description: Any other status of 400 or above from the site.}
        failed: {type: integer, description: No response from the site.}
        reported: {type: integer, description: How many of the requests are lease reports.}
        tunnels: {type: integer, description: Connections without interception. Their requests are not visible.}
        tunnelsFailed: {type: integer, description: Tunnels that could not be opened.}
        bytesSent: {type: integer}
        bytesReceived: {type: integer}
        latencyMillis: {type: number, description: "The mean time to a response's header or an open tunnel, or 0."}
        refused: {type: integer, description: Requests and tunnels that a gateway answered with its own error. It is 0 for a proxy.}
        noProxy: {type: integer, description: "How many of the refused got no proxy: a gateway answered 503, or the client disconnected while it waited."}
        waitMillis: {type: number, description: The mean time that a gateway waited for a lease. It is 0 for a proxy.}
    Runs:
      type: array
      description: The 20 latest runs of `fairlead connect`, newest first. Runs with the same name and token count as one.
      items:
        allOf:
          - {$ref: "#/components/schemas/TrafficCounts"}
          - type: object
            required: [name, client, last]
            properties:
              name: {type: string}
              client: {type: string, description: The name of the token.}
              last: {type: string, format: date-time, description: When a gateway last reported traffic of the run.}
    Refusals:
      type: array
      description: The 20 latest kinds of the gateways' own errors, newest first.
      items:
        type: object
        required: [count, status, reason, last]
        properties:
          count: {type: integer}
          status: {type: integer, description: 499 if the client disconnected while it waited for a lease.}
          reason: {type: string, description: "The Fairlead-Error header, or client_gone."}
          cause: {enum: [at_capacity, cooldown, unhealthy], description: Refines no_match if some proxies matched.}
          client: {type: string, description: Omitted for requests without a verified token.}
          pools: {type: array, items: {type: string}, description: "The pools that the requests could use, as namespace/name."}
          last: {type: string, format: date-time}
          site: {type: string, description: The host of the latest request.}
          message: {type: string, description: The error of the latest request.}
          remedy: {type: string}
    TrafficPeriod:
      type: object
      required: [window, from, countingSince]
      properties:
        window: {enum: [hour, day]}
        from: {type: string, format: date-time}
        countingSince: {type: string, format: date-time, description: When the leader began to count. Earlier traffic is not known.}
    UsageCounts:
      type: object
      properties:
        requests: {type: integer}
        tunnels: {type: integer}
        bytesSent: {type: integer, description: "Bytes on the connection to the proxy, including headers and handshakes."}
        bytesReceived: {type: integer}
        instanceSeconds: {type: integer, description: The time for which managed instances existed.}
        roundingSeconds: {type: integer, description: "The billed time less instanceSeconds, at providers that bill each started hour. It may be negative for a day."}
        succeeded: {type: integer}
        unsuccessful: {type: integer, description: "With succeeded it adds up to requests, except for those that version 0.4.0 counted."}
    UsageRow:
      allOf:
        - $ref: "#/components/schemas/UsageCounts"
        - type: object
          properties:
            day: {type: string, format: date}
            pool: {type: string, description: "namespace/name, or namespace/ for proxies outside a pool."}
            client: {type: string}
            site: {type: string, description: "A host, or `(other)` for the sites that are not stored by name."}
            compared: {$ref: "#/components/schemas/UsageCounts"}
    UsagePeriod: {type: object, required: [from, to], properties: {from: {type: string, format: date}, to: {type: string, format: date}}}
    Usage:
      type: object
      required: [period, by, rows, matches, total]
      properties:
        period: {$ref: "#/components/schemas/UsagePeriod"}
        compared: {$ref: "#/components/schemas/UsagePeriod"}
        by: {type: array, items: {enum: [day, pool, client, site]}}
        rows: {type: array, items: {$ref: "#/components/schemas/UsageRow"}}
        matches: {type: integer, description: The number of rows on all pages.}
        total: {$ref: "#/components/schemas/UsageRow"}
        warning: {type: string, description: Why the totals may be incomplete.}
        limits: {type: array, items: {$ref: "#/components/schemas/ByteLimit"}}
        cost:
          type: object
          description: Set if a pool that the caller may read has or had a price. Amounts are decimals with 6 places, at each day's prices.
          required: [rows, total, month]
          properties:
            rows: {type: array, items: {$ref: "#/components/schemas/Costs"}, description: One for each of the usage's rows.}
            total: {$ref: "#/components/schemas/Costs"}
            unpriced: {type: array, items: {type: string}, description: The pools that have matching usage but no price.}
            month:
              type: array
              description: The current month of each priced pool, and then the total of each currency. Only the parameter pool narrows it.
              items:
                type: object
                required: [currency, soFar, forecast]
                properties:
                  pool: {type: string}
                  currency: {type: string}
                  soFar: {type: string}
                  forecast: {type: string}
                  rateSince: {type: string, format: date-time, description: The forecast continues the mean rate since this time.}
    Costs:
      type: array
      description: One entry for each currency.
      items:
        type: object
        required: [currency, amount]
        properties:
          currency: {type: string}
          amount: {type: string}
          perThousand: {type: string, description: "The cost of 1,000 successful requests. Omitted if none is known to have succeeded."}
          outcomeHidden: {type: boolean, description: "The amount includes opaque tunnels or requests that version 0.4.0 counted, so perThousand is an upper bound."}
    FailedRequests:
      type: array
      description: The 20 latest requests that ended without a successful response, newest first. Unless the query names a site, at most 5 are of one host.
      items:
        type: object
        required: [time, client, host, attempts, status, reason]
        properties:
          time: {type: string, format: date-time}
          client: {type: string}
          host: {type: string}
          proxy: {type: string, description: The namespace/name of the proxy whose outcome the client got. Omitted if none was tried.}
          exitIP: {type: string}
          attempts: {type: integer}
          status: {type: integer}
          reason: {type: string, description: "banned, rate_limited, http_error or incomplete for a response of the site, and otherwise the reason of a refusal."}
          message: {type: string}
    ByteLimit:
      type: object
      required: [period, limit, used, resetsAt, message]
      properties:
        pool: {type: string}
        client: {type: string}
        period: {enum: [daily, monthly]}
        limit: {type: integer}
        used: {type: integer}
        resetsAt: {type: string, format: date-time}
        resetDay: {type: integer, description: "The day of the month on which a monthly limit resets, if one is configured."}
        message: {type: string}
    Traffic:
      allOf:
        - $ref: "#/components/schemas/TrafficPeriod"
        - type: object
          required: [total, stepSeconds, points]
          properties:
            total: {$ref: "#/components/schemas/TrafficCounts"}
            stepSeconds: {type: integer}
            points: {type: array, items: {$ref: "#/components/schemas/TrafficCounts"}, description: "One for each step, starting at `from`."}
            runs: {$ref: "#/components/schemas/Runs"}
            refusals: {$ref: "#/components/schemas/Refusals"}
            failures: {$ref: "#/components/schemas/FailedRequests"}
            client:
              type: object
              description: Set for a query by client, unless the caller is limited to namespaces.
              required: [access, leases, message]
              properties:
                access: {enum: [accepted, revoked, unknown, person], description: A token is unknown unless the tokens file has listed it since the API started.}
                leases: {type: integer, description: "Active leases, including those of gateways."}
                message: {type: string}
    Site:
      allOf:
        - $ref: "#/components/schemas/TrafficCounts"
        - type: object
          required: [host, failingProxies]
          properties:
            host: {type: string}
            failingProxies: {type: integer, description: Proxies that are failing for the site or cooling down for it.}
            failing: {type: array, items: {type: string}, description: The first three failing proxies in name order.}
            failingSince: {type: string, format: date-time, description: The earliest failingSince of the failing proxies.}
    SiteList:
      allOf:
        - $ref: "#/components/schemas/TrafficPeriod"
        - type: object
          required: [sites, matches, other]
          properties:
            sites: {type: array, items: {$ref: "#/components/schemas/Site"}}
            matches: {type: integer, description: The sites on all pages.}
            other: {$ref: "#/components/schemas/TrafficCounts"}
    SiteProxy:
      allOf:
        - $ref: "#/components/schemas/TrafficCounts"
        - type: object
          required: [proxy]
          properties:
            proxy: {type: string, description: namespace/name}
            exitIP: {type: string}
            deleted: {type: boolean}
            unavailable: {enum: [unhealthy, draining, cooldown], description: Why the proxy cannot be leased for any site.}
            failingSince: {type: string, format: date-time, description: The first failure since the last success.}
            failure: {enum: [banned, rate_limited, failed], description: The latest of those failures.}
            lastSuccess: {type: string, format: date-time}
            cooldown: {$ref: "#/components/schemas/Cooldown"}
    SiteDetails:
      allOf:
        - $ref: "#/components/schemas/TrafficPeriod"
        - $ref: "#/components/schemas/Site"
        - type: object
          required: [proxies, matches, other]
          properties:
            proxies: {type: array, items: {$ref: "#/components/schemas/SiteProxy"}}
            matches: {type: integer, description: The proxies on all pages.}
            other: {$ref: "#/components/schemas/TrafficCounts"}
            advice:
              type: object
              description: Why the crawl of the site went badly within the window. It is absent if the crawl went well or the cause is unknown.
              required: [cause, message]
              properties:
                cause: {type: string, description: "redirects, certificate, login or exit. Later releases may add others."}
                message: {type: string, description: "The cause and its remedy, for people."}
                command: {type: string, description: "The command that applies the remedy, if there is one. Its words in capitals are placeholders."}
            limits:
              type: object
              description: The entry of the targets file that limits the site.
              required: [target]
              properties:
                target: {type: string}
                perMinute: {type: number}
                perProxyPerMinute: {type: number}
                maxConcurrent: {type: integer}
                includeSubdomains: {type: boolean}
            entry:
              type: object
              description: The entry of the targets file that applies to the site, apart from its limits.
              required: [target]
              properties:
                target: {type: string}
                includeSubdomains: {type: boolean}
                block: {type: boolean}
                pool: {type: string}
                requestsPerTunnel: {type: integer}
                slowDown: {type: boolean}
                replay: {type: boolean}
                plain: {type: boolean}
                retryAfter: {enum: [proxy, site]}
                intercept: {type: boolean}
                requireIntercept: {type: boolean}
                insecureSkipVerify: {type: boolean}
                bans:
                  type: array
                  items:
                    type: object
                    properties:
                      status: {type: array, items: {type: integer}}
                      header: {type: string}
                      value: {type: string, description: Text that the header must contain.}
                      body: {type: string}
            moves:
              type: array
              description: The sessions that moved on a request for the site within the window, newest first, and at most 20 for each namespace.
              items:
                type: object
                required: [time, client, session, to, reason]
                properties:
                  time: {type: string, format: date-time}
                  client: {type: string}
                  session: {type: string}
                  from: {type: string, description: "The former proxy as namespace/name, if the caller may read it."}
                  to: {type: string}
                  reason: {enum: [cooldown, unhealthy, draining, proxy_gone, byte_limit]}
            runs: {$ref: "#/components/schemas/Runs"}
            refusals: {$ref: "#/components/schemas/Refusals"}
            failures: {$ref: "#/components/schemas/FailedRequests"}
            bans: {type: array, items: {$ref: "#/components/schemas/AddressBan"}, description: "The latest ban of each address in the last 7 days, newest first. The parameters search and limit apply."}
            banMatches: {type: integer, description: The number of bans without that limit.}
            findings:
              type: array
              description: What limits the crawl now, for each pool that the site has recently refused or limited.
              items:
                type: object
                required: [namespace, refusals, status]
                properties:
                  namespace: {type: string}
                  pool: {type: string}
                  scope: {enum: [address, site], description: Absent if the refusals have shown no limit.}
                  perMinute: {type: number}
                  concurrent: {type: integer}
                  pausedUntil: {type: string, format: date-time, description: The next attempt at a site that refuses all addresses.}
                  refusals: {type: integer, description: The number of refused attempts.}
                  status: {type: integer, description: The status of the latest.}
                  pages: {type: integer, description: The pages that were refused for their own sake.}
                  path: {type: string, description: "The directory or endpoint that all refusals were for, if there is one."}
                  key: {type: string, description: "The first digits of the SHA-256 of the credential header's value, if all refusals were for one."}
            slowdowns:
              type: array
              description: The pace for the proxies of each namespace of which the site refused several. If its pools differ, that of the pool whose next turn is last.
              items:
                type: object
                required: [namespace, refusing, perMinute, next]
                properties:
                  namespace: {type: string}
                  refusing: {type: boolean, description: False once the site accepts requests again.}
                  perMinute: {type: number}
                  next: {type: string, format: date-time, description: The earliest time of the next request.}
    ReplaceRequest:
      type: object
      additionalProperties: false
      properties:
        reason: {type: string, maxLength: 230, description: "One line of at most 230 bytes, stored in the annotation."}
    Replacement:
      type: object
      required: [workflowID, replace]
      properties:
        workflowID: {type: string, description: The Temporal workflow that replaces the instance.}
        replace: {type: string, description: The annotation value. It appears in status.observedReplace once the new instance is being created.}
    AcquireRequest:
      type: object
      additionalProperties: false
      properties:
        selector: {type: object, additionalProperties: {type: string}, description: Attributes that the proxy must have.}
        anyOf: {type: object, additionalProperties: {type: array, items: {type: string}}, description: "Attributes that must have one of the listed values, in any letter case."}
        noneOf: {type: object, additionalProperties: {type: array, items: {type: string}}, description: "Attributes that must be missing or have none of the listed values, in any letter case."}
        pools: {type: array, minItems: 1, maxItems: 8, items: {type: string}, description: "Pools in order of preference. The next one is used if a pool has no proxy for the target, or is still at capacity after half of waitSeconds."}
        ttlSeconds: {type: integer, minimum: 1}
        target: {type: string, maxLength: 253, description: The host name or address to crawl. Cooldowns and budgets apply per target.}
        exclusive: {type: boolean, description: Do not share the proxy with other leases.}
        session: {type: string, maxLength: 253, description: Requests with the same token and session get the same proxy while it is usable. Cannot be combined with a count above 1.}
        count: {type: integer, minimum: 1, maximum: 100, description: "Number of leases, granted all or none. The response is then a list."}
        atLeast: {type: integer, minimum: 1, description: "Accept fewer than count leases, down to this number."}
        waitSeconds: {type: integer, minimum: 0, maximum: 60, description: How long the request may wait for proxies to become free.}
        priority: {type: integer, minimum: 0, maximum: 9, description: Higher priorities are served first. A waiting request gains one level every 10 s.}
        strategy: {enum: ["", rotate], description: "rotate takes the proxies in turn for each target. The default is the fewest leases, then the lowest latency."}
        schemes: {type: array, items: {enum: [http, https, socks5]}, description: The proxy schemes that the client can use. Defaults to all.}
    LeasedProxy:
      type: object
      required: [namespace, name, scheme, host, port, url, attributes]
      properties:
        namespace: {type: string}
        name: {type: string}
        scheme: {enum: [http, https, socks5]}
        host: {type: string}
        port: {type: integer}
        url: {type: string, description: The proxy URL without credentials.}
        attributes: {type: object, additionalProperties: {type: string}}
        username: {type: string, description: Returned only when a lease is acquired.}
        password: {type: string, description: Returned with username. May be empty.}
        leaksClientAddress: {type: boolean, description: "The proxy passes your address to sites in plain HTTP, so use it only for HTTPS. Returned only when a lease is acquired."}
    Lease:
      type: object
      required: [leaseID, proxy, expiresAt, ttlSeconds]
      properties:
        leaseID: {type: string}
        proxy: {$ref: "#/components/schemas/LeasedProxy"}
        expiresAt: {type: string, format: date-time}
        ttlSeconds: {type: integer}
        session: {type: string}
        exclusive: {type: boolean}
        trial: {type: boolean, description: The report on this lease decides whether a ban is over.}
    GrantedLease:
      allOf:
        - $ref: "#/components/schemas/Lease"
        - type: object
          properties:
            sessionMoved: {enum: [unhealthy, cooldown, draining, proxy_gone], description: Why the session moved to another proxy.}
            client: {type: string, description: The name of the token. Only in batches.}
            budgeted: {type: boolean, description: "The target has a budget, so use the lease for one request. Only in batches."}
    LeaseBatch:
      type: object
      required: [leases, count]
      properties:
        leases: {type: array, items: {$ref: "#/components/schemas/GrantedLease"}}
        count: {type: integer}
    ListedLease:
      allOf:
        - $ref: "#/components/schemas/Lease"
        - type: object
          required: [client, grantedAt]
          properties:
            client: {type: string}
            target: {type: string}
            grantedAt: {type: string, format: date-time}
    LeaseList:
      type: object
      required: [leases, count]
      properties:
        leases:
          type: array
          items:
            allOf:
              - $ref: "#/components/schemas/ListedLease"
              - type: object
                properties:
                  reservation: {type: boolean, description: "A gateway holds the lease, so ending it may cut a tunnel. Set only with `limit`."}
                  canEnd: {type: boolean, description: "The caller may end the lease. Set only with `limit`."}
                  exitIP: {type: string, description: "The proxy's exit address, if it is known. Set only with `limit`."}
        count: {type: integer}
        matches: {type: integer, description: "The number of matching leases on all pages. Set only with `limit`."}
    RenewRequest:
      type: object
      additionalProperties: false
      properties:
        ttlSeconds: {type: integer, minimum: 1}
    Renewed:
      type: object
      required: [leaseID, expiresAt, ttlSeconds, proxyHealthy, proxyDraining]
      properties:
        leaseID: {type: string}
        expiresAt: {type: string, format: date-time}
        ttlSeconds: {type: integer}
        proxyHealthy: {type: boolean}
        proxyDraining: {type: boolean, description: The proxy is about to be replaced; release the lease soon.}
    ReportRequest:
      type: object
      additionalProperties: false
      required: [result]
      properties:
        result: {enum: [ok, rate_limited, banned, unreachable], description: unreachable hides the proxy from this client for 15 s and triggers a probe.}
        target: {type: string, maxLength: 253, description: Defaults to the lease's target.}
        retryAfterSeconds: {type: integer, minimum: 1, maximum: 86400, description: The target's Retry-After. Only valid with rate_limited. Defaults to 30.}
    Addon:
      type: object
      required: [name, namespace, phase, message, revision, health, healthMessage, plan, title, category, suspended, deleting, uninstalling]
      properties:
        name: {type: string}
        namespace: {type: string, description: Default namespace for objects that do not set one.}
        phase: {enum: [Pending, Synced, OutOfSync, Blocked, Error, Suspended, Syncing, Uninstalling]}
        message: {type: string, description: Explains the phase.}
        revision: {type: string, description: "The source revision; while a plan is pending, the one that it would apply."}
        running: {type: string, description: The revision that was last applied; empty before the first install.}
        pending: {type: string, description: The revision of the pending plan.}
        pendingVersion: {type: string, description: "What to show for pending: the commit whose change waits if the source is in git."}
        commit: {type: string, description: "The last commit that changed what runs, including the definition."}
        commitURL: {type: string}
        version: {type: string, description: "What to show: commit, a chart's version and the commit, or else running."}
        origins: {type: object, additionalProperties: {$ref: "#/components/schemas/CommitRef"}, description: "For the running and the pending revision, if they are commits, the commit that changed the add-on."}
        waitingFor: {type: string, description: "Approval, Dependencies, Dependents, Health, Hook, Resume, Retry, Uninstall, or the reason of a hold."}
        waitingUntil: {type: string, format: date-time, description: "When the wait ends, if that is known."}
        question: {type: string, description: "The message of a hold that asks for an approval, because no followed cluster has anything left to wait for."}
        askedIn: {type: string, description: A followed cluster in which the change waits for an approval too. An approval here skips its soak.}
        newerVersion: {type: string, description: "The latest version of the chart, if it is newer than the running one. Checked hourly."}
        health: {enum: ["", Healthy, Progressing, Degraded, Missing, Unknown], description: Health of the applied objects; empty before the first sync.}
        healthMessage: {type: string, description: Why the add-on is not Healthy.}
        messageCause: {type: string, description: "The part of message that says why pods do not run. Retain it if you shorten the message."}
        healthCause: {type: string, description: The same for healthMessage.}
        plan: {$ref: "#/components/schemas/AddonCounts"}
        nextTry: {type: string, format: date-time, description: When the failed operation is retried.}
        pin: {type: string, description: "The fields of the source that an override sets in this cluster, with their values."}
        skipped: {type: string, description: Why the GitSync skips the definition.}
        title: {type: string}
        category: {type: string}
        suspended: {type: boolean}
        deleting: {type: boolean}
        uninstalling: {type: boolean, description: The add-on and its objects are being deleted.}
    ChartVersions:
      type: object
      required: [addon, chart, running, wanted, inRange, latest, outdated]
      properties:
        addon: {type: string}
        chart: {type: string}
        running: {type: string, description: Empty if the chart is not installed.}
        wanted: {type: string, description: source.helm.version or source.oci.semver.}
        inRange: {type: string, description: The newest version that wanted allows.}
        latest: {type: string, description: The newest version overall.}
        outdated: {type: boolean, description: latest is newer than running.}
        error: {type: string, description: Why the repository could not be read.}
    AddonImages:
      type: object
      required: [addon, images]
      properties:
        addon: {type: string}
        error: {type: string, description: Why the images could not be read.}
        images:
          type: array
          items:
            type: object
            required: [image, object]
            properties:
              image: {type: string}
              object: {$ref: "#/components/schemas/ObjectRef"}
              container: {type: string}
              init: {type: boolean}
              hook: {type: boolean}
    AddonCounts:
      type: object
      description: Summary of the pending plan. The hash is empty if no plan is pending.
      required: [hash, create, update, replace, prune, unchanged, unverified]
      properties:
        hash: {type: string, description: Identifies the plan when approving it.}
        contentHash: {type: string, description: "Identifies the content that the plan applies, whatever the state of the cluster."}
        create: {type: integer}
        update: {type: integer}
        replace: {type: integer}
        prune: {type: integer}
        unchanged: {type: integer}
        unverified: {type: integer, description: Changes that could not be checked with a dry run.}
    AddonList:
      type: object
      required: [addons, count]
      properties:
        addons: {type: array, items: {$ref: "#/components/schemas/Addon"}}
        count: {type: integer}
    AddonDetails:
      description: Run `kubectl explain addon` for the fields not described here.
      allOf:
        - $ref: "#/components/schemas/Addon"
        - type: object
          required: [uid, generation, observedGeneration, spec, markedForUninstall, objects, objectsTotal, hooks, hookRuns, history, conditions]
          properties:
            uid: {type: string}
            generation: {type: integer}
            observedGeneration: {type: integer, description: The generation that the status describes.}
            spec: {type: object}
            definition: {type: string, description: "Location of the definition in git, as file@commit."}
            changedBy: {$ref: "#/components/schemas/CommitRef"}
            suspendedBy: {$ref: "#/components/schemas/CommitRef"}
            undone: {$ref: "#/components/schemas/CommitRef"}
            gitSync: {type: string, description: The GitSync that manages the add-on.}
            warning: {type: string}
            pausedBy: {type: string, description: Who paused the add-on in this cluster through the API.}
            markedForUninstall: {type: boolean, description: Deleting the add-on also deletes its objects.}
            resolved: {type: object, description: The exact revision that the source resolved to.}
            objects: {type: array, items: {$ref: "#/components/schemas/ObjectRef"}, description: The first 500 applied objects.}
            objectsTotal: {type: integer}
            hooks: {type: array, items: {type: object}}
            hookRuns: {type: array, items: {type: object}, description: "The last 20 hook results, oldest first."}
            lastSynced: {type: string, format: date-time}
            sync: {type: object, description: "Progress of the current sync or uninstall. Its `attribution` has the `commit` and `cause` of its plan, as in AddonSync."}
            history: {type: array, items: {$ref: "#/components/schemas/AddonSync"}, description: "The last 10 syncs and the last 10 drift corrections, oldest first."}
            operation: {type: string, description: "The workflow ID of the current or last sync, rollback or uninstall."}
            operationURL: {type: string, description: "Its page in the Temporal UI, if the UI's address is known."}
            conditions: {type: array, items: {type: object}}
            risk: {type: string, description: Why the pending plan needs approval even without manualSync.}
            requiresHash: {type: boolean, description: Only a request that names its hash can approve the pending plan.}
            rejected: {type: string, description: "The fields of the pending plan that a followed cluster has rejected, and its reason."}
            releases: {type: array, items: {type: object}, description: "The revisions that a rollback can restore, oldest first. Each has a verdict and a verdictCause, as in AddonSync."}
            releaseHealth: {type: object, description: "Whether the applied release has become healthy in time, as in the Addon's status.releaseHealth."}
            rollback: {type: object, description: The rollback that makes the add-on differ from its source.}
            rollbackRequest: {type: integer, description: The revision of a requested rollback that has not finished.}
            content: {type: object, description: "The Addon's status.content, which has the digests of each release's inputs."}
            rendered: {type: object, description: "The Addon's status.rendered, which has the digests of each release's rendered fields."}
            dependents: {type: array, items: {type: string}, description: The add-ons that list this one in dependsOn.}
    AddonSync:
      type: object
      required: [at, outcome]
      properties:
        revision: {type: string}
        planHash: {type: string}
        who: {type: string, description: The approver; absent if no approval was required.}
        verified: {type: boolean, description: "`who` is the name of an authenticated API token."}
        at: {type: string, format: date-time}
        outcome: {enum: [Succeeded, Failed, Stopped], description: Stopped means that the cluster changed after the plan was reviewed.}
        verdict: {enum: [Pending, Degraded, Succeeded, Unhealthy, Superseded, Failed, Stopped], description: "How the sync's release fared, or else the outcome."}
        verdictCause: {type: string, description: Why the release has not fared well.}
        message: {type: string}
        messageCause: {type: string, description: The part of message that says why pods did not run.}
        purpose: {enum: [Heal, Rollback, Uninstall], description: Absent for a sync that applied the source.}
        commit: {type: string, description: The git commit that caused the sync.}
        cause: {enum: [Definition, Source], description: "Where that commit is: in the repository of the GitSync, or in that of source.git."}
        version: {type: string, description: What to show for revision and commit.}
        author: {type: string}
        subject: {type: string}
        commitURL: {type: string}
        pullRequestURL: {type: string, description: Set if the commit has merged a proposal. The author is then that of the proposal.}
        workflow: {type: string, description: The ID of the Temporal workflow that did the work.}
        runID: {type: string, description: "Its run, if it is the add-on's own workflow and not an operation."}
        workflowURL: {type: string, description: "Its page in the Temporal UI, if the UI's address is known."}
    ActivityPage:
      type: object
      required: [entries, more]
      properties:
        entries: {type: array, items: {$ref: "#/components/schemas/Activity"}}
        more: {type: boolean, description: Older entries match too.}
        warning: {type: string, description: Why entries may be missing.}
    Activity:
      type: object
      required: [time, action, kind]
      properties:
        time: {type: string, format: date-time}
        action: {enum: [sync, approval, rollback, heal, removal, replacement, health, cooldown, lease, scale, edit, suspension, warning, import, notification, freeze]}
        outcome: {enum: [Succeeded, Failed, Stopped]}
        verdict: {type: string, description: "Set for an add-on's sync, as in AddonSync."}
        verdictCause: {type: string}
        kind: {enum: [Addon, GitSync, Proxy, ProxyPool, Provider, Cluster, Component, Token, Site, Receiver]}
        namespace: {type: string}
        name: {type: string, description: Absent if the entry summarizes several proxies.}
        count: {type: integer, description: The number of summarized proxies.}
        pool: {type: string}
        receiver: {type: string, description: The receiver of a notification.}
        retryAt: {type: string, format: date-time, description: "The earliest time of the next attempt, if a failed notification is retried."}
        who: {type: string, description: "The approver, requester or commit author; absent for an automatic action."}
        unverified: {type: boolean, description: The approval was not made through the API.}
        message: {type: string}
        revision: {type: string}
        planHash: {type: string}
        commit: {type: string}
        author: {type: string}
        subject: {type: string}
        commitURL: {type: string}
        pullRequestURL: {type: string, description: Set if the commit has merged a proposal. The author is then that of the proposal.}
        workflow: {type: string, description: The ID of the Temporal workflow that did the work.}
        runID: {type: string, description: "Its run, if it is the add-on's own workflow and not an operation."}
        workflowURL: {type: string, description: "Its page in the Temporal UI, if the UI's address is known."}
    ObjectHealth:
      allOf:
        - $ref: "#/components/schemas/ObjectRef"
        - type: object
          required: [health]
          properties:
            health: {enum: [Healthy, Progressing, Degraded, Missing, Unknown]}
            message: {type: string}
            hook: {type: boolean}
            leftover: {type: boolean, description: "The add-on no longer renders the object, so its health does not count."}
            stillPending: {type: boolean, description: "A custom resource that is Unknown only because it still reports progress. It holds no soak."}
            file: {type: string, description: "The manifest, kustomization or chart template."}
            owned: {type: array, items: {$ref: "#/components/schemas/ObjectHealth"}, description: "In a list, up to 50 objects that it owns, unhealthy ones first."}
    AddonLogs:
      type: object
      required: [containers]
      properties:
        containers: {type: array, items: {$ref: "#/components/schemas/ContainerLog"}, description: "The containers of the live pods, selected ones first. Empty with `revision`."}
        problems: {type: array, items: {type: string}, description: Why some pods could not be listed.}
        stored:
          type: object
          description: The logs of `revision`, or else of the newest revision that has any. In the second case it has containers only if that revision is one of the last two.
          required: [revision, at]
          properties:
            revision: {type: integer}
            at: {type: string, format: date-time}
            containers: {type: array, items: {$ref: "#/components/schemas/ContainerLog"}}
            problems: {type: array, items: {type: string}}
    ContainerLog:
      type: object
      required: [namespace, pod, container, owner, state]
      properties:
        namespace: {type: string}
        pod: {type: string}
        container: {type: string}
        owner: {type: string, description: "The name of the pod's controller, or else of the pod."}
        init: {type: boolean}
        failing: {type: boolean, description: "The container has crashed, cannot start or is not ready."}
        state: {type: string}
        selected: {type: boolean, description: The container's runs were read. At most 8 containers are selected.}
        runs:
          type: array
          items:
            type: object
            required: [log]
            properties:
              previous: {type: boolean, description: Marks the run before the last restart.}
              exit: {type: string, description: How the previous run ended.}
              log: {type: string, description: "The last 16 KiB, with control characters escaped."}
              error: {type: string, description: Why the log could not be read.}
    LiveObject:
      allOf:
        - $ref: "#/components/schemas/ObjectHealth"
        - type: object
          required: [pods, podsTotal, events, yaml]
          properties:
            pods: {type: array, items: {$ref: "#/components/schemas/Pod"}, description: The 50 least healthy pods that the object owns.}
            podsTotal: {type: integer}
            events: {type: array, items: {$ref: "#/components/schemas/Event"}, description: The newest 50 Events of the object and of the objects that it owns.}
            yaml: {type: string, description: Truncated at 256 KiB. Empty if the object cannot be read.}
    Pod:
      type: object
      required: [name, created, health, containers]
      properties:
        name: {type: string}
        node: {type: string}
        created: {type: string, format: date-time}
        health: {enum: [Healthy, Progressing, Degraded]}
        message: {type: string}
        containers:
          type: array
          items:
            type: object
            required: [name, image, ready, state, restarts]
            properties:
              name: {type: string}
              image: {type: string}
              init: {type: boolean}
              ready: {type: boolean}
              state: {type: string, description: Running or a reason such as CrashLoopBackOff.}
              restarts: {type: integer}
              failing: {type: boolean}
              message: {type: string, description: The last crash or why the container is waiting.}
    Event:
      type: object
      required: [time, count, type, reason, kind, name, message]
      properties:
        time: {type: string, format: date-time}
        count: {type: integer}
        type: {type: string}
        reason: {type: string}
        kind: {type: string}
        name: {type: string}
        container: {type: string}
        message: {type: string}
    ObjectRef:
      type: object
      required: [version, kind, name]
      properties:
        group: {type: string}
        version: {type: string, description: Empty for hooks of a plan.}
        kind: {type: string}
        namespace: {type: string}
        name: {type: string}
    AddonPlan:
      type: object
      required: [hash, counts, hooks, items]
      properties:
        hash: {type: string}
        made: {type: string, format: date-time}
        counts: {$ref: "#/components/schemas/PlanCounts"}
        hooks: {type: array, items: {$ref: "#/components/schemas/PlanHook"}}
        items: {type: array, items: {$ref: "#/components/schemas/PlanItem"}}
        findings:
          type: array
          description: The harm for which the plan waits for approval.
          items:
            type: object
            required: [kind, message]
            properties:
              kind: {type: string, description: "Classifies the finding, such as UndefinedVariable."}
              message: {type: string, description: "Describes it, and gives the remedy."}
    PlanCounts:
      type: object
      description: Unverified and blocked items are counted under their action, too.
      required: [create, update, replace, prune, unchanged, keep, unverified, blocked]
      properties:
        create: {type: integer}
        update: {type: integer}
        replace: {type: integer}
        prune: {type: integer}
        unchanged: {type: integer}
        keep: {type: integer}
        unverified: {type: integer}
        blocked: {type: integer}
    PlanItem:
      allOf:
        - $ref: "#/components/schemas/ObjectRef"
        - type: object
          required: [action]
          properties:
            action: {enum: [create, update, replace, prune, unchanged, keep]}
            diff: {type: string, description: "Unified diff with secrets masked, truncated at 64 KiB."}
            immutable: {type: array, items: {type: string}, description: Fields that only a replacement can change.}
            unverified: {type: string, description: Why a dry run was not possible.}
            blocked: {type: string, description: Why the change is blocked.}
            owner: {type: string, description: The tool or add-on that owns the object.}
            note: {type: string, description: Why the object is retained.}
            adopts: {type: boolean, description: The object already exists and will be adopted.}
            warning: {type: string}
    PlanHook:
      allOf:
        - $ref: "#/components/schemas/ObjectRef"
        - type: object
          required: [events, weight]
          properties:
            events: {type: array, items: {type: string}}
            weight: {type: integer}
            postSync: {type: boolean, description: "The hook runs last, once the release is healthy."}
    SyncRequest:
      type: object
      additionalProperties: false
      properties:
        plan: {type: string, pattern: "^([0-9a-v]{52}|none)?$", description: "Full hash of the plan to approve, or `none` to only retry. Defaults to the pending plan."}
    AddonApproval:
      type: object
      required: [plan, generation, workflowID]
      properties:
        plan: {type: string}
        generation: {type: integer, description: The status reflects the approval once observedGeneration reaches this value.}
        workflowID: {type: string, description: The Temporal workflow that syncs the add-on.}
    Definition:
      type: object
      required: [gitSync, file, version, yaml]
      properties:
        gitSync: {type: string}
        file: {type: string}
        version: {type: string, description: Identifies the text. Empty if the file does not exist.}
        yaml: {type: string}
        proposal: {$ref: "#/components/schemas/Proposal"}
        reach: {allOf: [{$ref: "#/components/schemas/Reach"}], description: "Set if the definition has the field `clusters`, and selects this cluster or is the result of a change."}
        possibleReach: {allOf: [{$ref: "#/components/schemas/Reach"}], description: "Set instead of `reach` if the GitSync has `cluster`, but no selector limits the definition."}
    Reach:
      type: object
      required: [clusters, here]
      properties:
        clusters: {type: array, items: {type: string}, description: "The clusters that get the definition. In the result of a change, those in which it changes the add-on."}
        here: {type: string, description: This cluster's name.}
        overridden: {type: boolean, description: An override keeps this cluster from getting a part of the change.}
        possible: {type: boolean, description: "The definition lacks the field `clusters`, or the clusters file is unusable. Another cluster gets the change if it reads the same folder and branch."}
    Proposal:
      type: object
      required: [branch, url]
      properties:
        branch: {type: string}
        url: {type: string, description: The page of the pull request. Empty if Fairlead has opened none.}
        addon: {type: string}
        verb: {type: string, description: "install, update, roll back, resume, remove or uninstall."}
        author: {type: string, description: Who requested the change.}
        conflict: {type: string, description: The files in which the change conflicts with the GitSync's branch.}
        warning: {type: string, description: "Why the pull request is missing, or why its description is out of date."}
    DefinitionCommit:
      allOf:
        - $ref: "#/components/schemas/Definition"
        - {type: object, required: [commit], properties: {commit: {type: string, description: Empty after a dry run or if nothing changed.}}}
    DefinitionRevision:
      type: object
      properties: {commit: {type: string}, author: {type: string}, time: {type: string, format: date-time}, subject: {type: string}, yaml: {type: string}, pullRequestURL: {type: string}}
    AddonPut:
      type: object
      description: Set exactly one of yaml and catalog.
      properties:
        yaml: {type: string, description: The whole definition file.}
        catalog:
          type: object
          required: [id]
          properties:
            id: {type: string}
            namespace: {type: string}
            helm: {$ref: "#/components/schemas/HelmChart"}
            git: {type: object, properties: {repo: {type: string}, path: {type: string}, revision: {type: string}}}
            fields: {type: object, description: Scalar values by field key.}
            valuesYaml: {type: string, description: Merged over the fields.}
            manualSync: {type: boolean}
            adopt: {type: boolean}
            prune: {type: boolean}
        version: {type: string, description: The version to replace. Omit it to create a definition.}
        gitSync: {type: string, description: Selects the repository of a new add-on if there are several.}
        thisCluster: {type: boolean, description: "Limits a new definition to this cluster, by adding the field `clusters`. The GitSync must have `cluster`."}
        allClusters: {type: boolean, description: "Allows a new definition without the field `clusters` to reach other clusters."}
        dryRun: {type: boolean}
    AddonPatch:
      type: object
      properties: {suspend: {type: boolean}, allowAdoptChanges: {type: boolean, description: "For a definition with `clusters`, it applies to this cluster only."}, manualSync: {type: boolean}, prune: {type: boolean}, adopt: {type: boolean}, version: {type: string}}
    HelmChart:
      type: object
      properties: {repo: {type: string}, chart: {type: string}, version: {type: string}}
    CatalogEntry:
      type: object
      required: [id, kind, title]
      properties:
        id: {type: string}
        kind: {enum: [helm, custom-helm, custom-git]}
        title: {type: string}
        category: {type: string}
        description: {type: string}
        homepage: {type: string}
        helm: {$ref: "#/components/schemas/HelmChart"}
        namespace: {type: string}
        manualSync: {type: boolean}
        notes: {type: string}
        fields:
          type: array
          items: {type: object, properties: {key: {type: string}, label: {type: string}, type: {enum: [string, number, boolean]}, default: {type: string}, description: {type: string}}}
    UninstallPlan:
      type: object
      required: [deleted, retained, digest]
      properties:
        deleted: {type: array, items: {$ref: "#/components/schemas/PlanItem"}}
        retained: {type: array, items: {$ref: "#/components/schemas/PlanItem"}}
        digest: {type: string, description: "Identifies the objects in deleted, for `DELETE /v1/addons/{name}`."}
    AddonRemoval:
      type: object
      required: [name, uninstall, objectsTotal, uid]
      properties:
        name: {type: string}
        commit: {type: string, description: The commit that deleted the definition of an add-on defined in git.}
        reach: {$ref: "#/components/schemas/Reach"}
        uninstall: {type: boolean}
        objectsTotal: {type: integer}
        uid: {type: string}
