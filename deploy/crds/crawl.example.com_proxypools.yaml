---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: proxypools.crawl.example.com
spec:
  group: crawl.example.com
  names:
    categories:
    - fairlead
    kind: ProxyPool
    listKind: ProxyPoolList
    plural: proxypools
    shortNames:
    - pxp
    singular: proxypool
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.desiredReplicas
      name: Desired
      type: integer
    - jsonPath: .status.readyReplicas
      name: Ready
      type: integer
    - jsonPath: .status.updatedReplicas
      name: Up-to-date
      type: integer
    - jsonPath: .status.drainingReplicas
      name: Draining
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          ProxyPool manages a set of Proxy objects: either replicas of a template, or one External
          proxy for each entry of a list.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: spec is the desired state of the pool.
            properties:
              autoscale:
                description: autoscale adjusts replicas to the demand for leases.
                properties:
                  idleAfter:
                    description: idleAfter is how long capacity must be unneeded before
                      it is removed. Defaults to 10m.
                    maxLength: 64
                    type: string
                    x-kubernetes-validations:
                    - message: autoscale.idleAfter must be at least 1s and use the
                        units h, m or s
                      rule: self.matches('^([0-9]+([.][0-9]+)?(h|m|m?s))+$') && duration(self)
                        >= duration('1s')
                  max:
                    description: max is the largest size of the pool.
                    format: int32
                    maximum: 20000
                    minimum: 1
                    type: integer
                  min:
                    description: min is the size of the pool without demand. Defaults
                      to 0.
                    format: int32
                    maximum: 2147483647
                    minimum: 0
                    type: integer
                  wakeTo:
                    description: |-
                      wakeTo is the smallest size of the pool while it has any demand, up to max. If it is set, the pool also doubles
                      while requests wait for a site's limit on each address.
                    format: int32
                    maximum: 20000
                    minimum: 0
                    type: integer
                required:
                - max
                type: object
                x-kubernetes-validations:
                - message: autoscale.min must not exceed autoscale.max
                  rule: '!has(self.min) || self.min <= self.max'
              byteLimit:
                description: byteLimit limits the traffic of gateways and probes through
                  the pool. Direct leases are neither counted nor limited.
                properties:
                  daily:
                    description: daily is the limit for each day, such as 500MB, 1.5GB
                      or 2TiB.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: must be a positive number of up to 6 digits with a
                        unit, such as 500MB, 1.5GB or 2TiB
                      rule: self.matches('^[0-9]{1,6}([.][0-9]{1,3})? ?(B|[kKMGT]i?B?)$')
                        && self.matches('[1-9]')
                  monthly:
                    description: monthly is the limit for each month, which starts
                      on resetDay.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: must be a positive number of up to 6 digits with a
                        unit, such as 500MB, 1.5GB or 2TiB
                      rule: self.matches('^[0-9]{1,6}([.][0-9]{1,3})? ?(B|[kKMGT]i?B?)$')
                        && self.matches('[1-9]')
                  resetDay:
                    description: |-
                      resetDay is the day of the month on which the monthly limit resets, at 00:00 UTC, such as a vendor's billing day. In
                      a shorter month, the limit resets on the last day. Defaults to 1.
                    format: int32
                    maximum: 31
                    minimum: 1
                    type: integer
                type: object
                x-kubernetes-validations:
                - message: set daily, monthly or both
                  rule: has(self.daily) || has(self.monthly)
                - message: resetDay requires monthly
                  rule: '!has(self.resetDay) || has(self.monthly)'
              list:
                description: list is the source of a pool of External proxies.
                properties:
                  exclude:
                    description: exclude names the entries that get no member, whatever
                      the list contains.
                    items:
                      description: PoolExclusion excludes the list entries at an address.
                      properties:
                        address:
                          description: address is host:port, as the member's endpoint
                            has it. An IPv6 address is in brackets.
                          maxLength: 261
                          pattern: ^[^\sA-Z/@]+:[0-9]{1,5}$
                          type: string
                        entry:
                          description: |-
                            entry is set if other entries differ from that of member only in their password. It is the name that is derived
                            from the entry with its password, and limits the exclusion to that entry. `fairlead pool set --exclude` sets it.
                          maxLength: 253
                          type: string
                        group:
                          description: |-
                            group is set together with entry. It is the name that is derived from the entry without its password, and is the
                            same for the entries that differ only in their password.
                          maxLength: 253
                          type: string
                        member:
                          description: member is the name of the excluded Proxy.
                          maxLength: 253
                          type: string
                        shared:
                          description: shared limits the exclusion to member, because
                            other entries have the same address with another login.
                          type: boolean
                      required:
                      - address
                      type: object
                    maxItems: 2000
                    type: array
                    x-kubernetes-list-type: atomic
                  format:
                    description: |-
                      format names the fields of each entry in order, such as user:password:host:port or
                      host,port,user,password,country. A hyphen in place of a name skips that field, and any other name makes it an
                      attribute. By default, the format is detected, and only well-known columns become attributes.
                    maxLength: 1024
                    type: string
                  refreshInterval:
                    description: refreshInterval is the time between downloads of
                      url, or of the link in secretRef. Defaults to 10m.
                    type: string
                    x-kubernetes-validations:
                    - message: list.refreshInterval must be at least 1s
                      rule: duration(self) >= duration('1s')
                  scheme:
                    description: |-
                      scheme is the proxy protocol of entries that do not specify one. Defaults to http. With https, the label https
                      also means TLS to the proxy.
                    enum:
                    - http
                    - https
                    - socks5
                    type: string
                  secretRef:
                    description: secretRef names the Secret key that holds the list.
                    properties:
                      key:
                        default: list
                        description: key is the Secret key that holds the list.
                        maxLength: 253
                        minLength: 1
                        type: string
                      link:
                        description: |-
                          link means that the key holds a URL from which the list is downloaded. The worker's --pool-list-hosts must allow
                          its host, unless an operator has imported the link into fairlead server.
                        type: boolean
                      name:
                        description: 'name is the name of the Secret, which must have
                          the label crawl.example.com/cloud-init: "true".'
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                  url:
                    description: url is the address to download the list from. The
                      worker's --pool-list-hosts must allow its host.
                    maxLength: 2048
                    pattern: ^https?://[^\s]+$
                    type: string
                type: object
                x-kubernetes-validations:
                - message: set exactly one of list.secretRef and list.url
                  rule: has(self.secretRef) != has(self.url)
              maxSurge:
                anyOf:
                - type: integer
                - type: string
                description: |-
                  maxSurge is how many proxies a rolling update may run above replicas: a number, or a
                  percentage that is rounded up. Defaults to 25%. If it is set above 0, the successor of a proxy that reaches
                  maxAge also starts first, unless the proxies have static addresses.
                maximum: 2147483647
                minimum: -2147483648
                x-kubernetes-int-or-string: true
                x-kubernetes-validations:
                - message: must be a non-negative number or a percentage such as 25%
                  rule: 'type(self) == int ? self >= 0 : self.matches(''^(100|[0-9]{1,2})%$'')'
              maxUnavailable:
                anyOf:
                - type: integer
                - type: string
                description: |-
                  maxUnavailable is how many of the desired replicas may be unavailable during a rolling update: a number,
                  or a percentage that is rounded down. Defaults to 25%. If maxSurge is 0, a value of 0 is treated as 1.
                maximum: 2147483647
                minimum: -2147483648
                x-kubernetes-int-or-string: true
                x-kubernetes-validations:
                - message: must be a non-negative number or a percentage such as 25%
                  rule: 'type(self) == int ? self >= 0 : self.matches(''^(100|[0-9]{1,2})%$'')'
              price:
                description: |-
                  price lets usage reports show the pool's cost. It does not affect the selection of members. With perGB,
                  they are probed rarely; see healthCheck.interval.
                properties:
                  currency:
                    description: currency is a code in capital letters, such as USD.
                      Amounts in different currencies are never added or converted.
                    pattern: ^[A-Z]{3,8}$
                    type: string
                  perGB:
                    description: perGB is the price of 1,000,000,000 bytes that gateways
                      send or receive, as a quoted decimal such as "3.50".
                    pattern: ^[0-9]{1,9}([.][0-9]{1,9})?$
                    type: string
                  perInstanceHour:
                    description: |-
                      perInstanceHour is the price of one managed instance for an hour, as a quoted decimal. A started hour counts in
                      full if the provider bills it in full.
                    pattern: ^[0-9]{1,9}([.][0-9]{1,9})?$
                    type: string
                  perMonth:
                    description: perMonth is a fee for the whole pool, as a quoted
                      decimal. It is spread evenly over the days of each month.
                    pattern: ^[0-9]{1,9}([.][0-9]{1,9})?$
                    type: string
                required:
                - currency
                type: object
                x-kubernetes-validations:
                - message: set at least one of perGB, perInstanceHour and perMonth
                  rule: has(self.perGB) || has(self.perInstanceHour) || has(self.perMonth)
              replicas:
                description: replicas is the number of Managed proxies to run. If
                  autoscale is set, Fairlead writes this field.
                format: int32
                maximum: 20000
                minimum: 0
                type: integer
              template:
                default: {}
                description: |-
                  template describes the pool's members, which are Proxy objects. A change to provider, port, authSecretRef,
                  cloudInit, kubernetes, gcp, kvm, ec2 or hetzner replaces Managed members in a rolling update. Other changes
                  apply in place.
                properties:
                  spec:
                    default: {}
                    description: spec is the spec of each member.
                    properties:
                      attributes:
                        additionalProperties:
                          type: string
                        description: |-
                          attributes are key-value pairs that lease selectors match. The attribute "pool" is always set to the
                          pool's name.
                        maxProperties: 31
                        type: object
                      authSecretRef:
                        description: |-
                          authSecretRef names the Secret with the proxies' username and password. A list entry's
                          own credentials take precedence.
                        properties:
                          name:
                            description: name is the name of the Secret.
                            maxLength: 253
                            minLength: 1
                            type: string
                        required:
                        - name
                        type: object
                      cloudInit:
                        description: cloudInit is the user data of new instances.
                        properties:
                          secretRef:
                            description: secretRef names the Secret key that holds
                              the user data.
                            properties:
                              key:
                                default: userData
                                description: key is the Secret key that holds the
                                  data.
                                maxLength: 253
                                minLength: 1
                                type: string
                              name:
                                description: 'name is the name of the Secret, which
                                  must have the label crawl.example.com/cloud-init:
                                  "true".'
                                maxLength: 253
                                minLength: 1
                                type: string
                            required:
                            - name
                            type: object
                          userData:
                            description: userData is inline cloud-init user data.
                              Use secretRef if it contains secrets.
                            maxLength: 65536
                            minLength: 1
                            type: string
                        type: object
                        x-kubernetes-validations:
                        - message: set exactly one of cloudInit.userData and cloudInit.secretRef
                          rule: has(self.userData) != has(self.secretRef)
                      ec2:
                        description: ec2 holds settings for providers of type ec2.
                        properties:
                          diskSizeGB:
                            description: diskSizeGB is the size of the root volume,
                              in GiB. Defaults to the size of the image.
                            format: int64
                            minimum: 1
                            type: integer
                          image:
                            description: |-
                              image is the ID of an AMI with cloud-init, such as ami-0123456789abcdef0. By default, each new instance
                              gets the latest official Debian image for its architecture. A newer image replaces no instance.
                            maxLength: 21
                            pattern: ^ami-[0-9a-f]{8,17}$
                            type: string
                          instanceType:
                            description: instanceType is the instance type. Defaults
                              to t3.micro.
                            maxLength: 63
                            type: string
                          onDemandFallback:
                            description: |-
                              onDemandFallback launches an On-Demand Instance if spot is set and the zone has no Spot capacity or quota.
                              The proxy's next replacement tries Spot again.
                            type: boolean
                          spot:
                            description: spot requests a Spot Instance. After an interruption
                              notice, the proxy is drained and replaced.
                            type: boolean
                          zones:
                            description: |-
                              zones lists availability zones of the provider's region in order of preference, such as eu-west-1a. The
                              next zone is tried when one is out of capacity. By default, every zone that has a subnet is used.
                            items:
                              maxLength: 63
                              type: string
                            maxItems: 16
                            type: array
                            x-kubernetes-list-type: atomic
                        type: object
                      gcp:
                        description: gcp holds settings for providers of type gcp.
                        properties:
                          address:
                            default: ephemeral
                            description: |-
                              address is the type of external IP address: ephemeral, static (retained across
                              replacements in the same zone, except after a ban) or none. A static address is released
                              with the Proxy. With none, the Proxy publishes its internal address, and needs Cloud NAT.
                            enum:
                            - ephemeral
                            - static
                            - none
                            type: string
                          diskSizeGB:
                            description: diskSizeGB is the size of the boot disk,
                              in GB.
                            format: int64
                            minimum: 1
                            type: integer
                          image:
                            description: |-
                              image is the boot image or image family. Required by the provider. It is a resource path,
                              PROJECT/FAMILY, or NAME or family/FAMILY in your project. cloudInit needs an image with
                              cloud-init; the default user data does not.
                            maxLength: 512
                            type: string
                          ipv6:
                            description: ipv6 also requests an IPv6 address, which
                              needs a dual-stack subnetwork.
                            type: boolean
                          machineType:
                            description: machineType is the machine type, such as
                              e2-micro. Required by the provider.
                            maxLength: 63
                            type: string
                          network:
                            description: |-
                              network is the VPC network's name, or its resource path for a Shared VPC. Defaults to the
                              project's default network.
                            maxLength: 512
                            type: string
                          scopes:
                            description: |-
                              scopes are the OAuth scopes of the service account, as URLs or their last element.
                              Defaults to cloud-platform.
                            items:
                              type: string
                            maxItems: 32
                            type: array
                            x-kubernetes-list-type: atomic
                          serviceAccount:
                            description: |-
                              serviceAccount is the email address of the VM's service account. By default, the VM
                              has none.
                            maxLength: 512
                            type: string
                          shieldedVM:
                            description: shieldedVM turns on secure boot, vTPM and
                              integrity monitoring.
                            type: boolean
                          spot:
                            description: spot requests a Spot VM, which is recreated
                              when it is preempted.
                            type: boolean
                          subnetwork:
                            description: subnetwork is the VPC subnetwork's name,
                              or its resource path for a Shared VPC.
                            maxLength: 512
                            type: string
                          tags:
                            description: tags are the VM's network tags, which firewall
                              rules match.
                            items:
                              type: string
                            maxItems: 64
                            type: array
                            x-kubernetes-list-type: atomic
                          zone:
                            description: zone is the zone to create the instance in.
                              It cannot be combined with zones.
                            maxLength: 63
                            type: string
                          zones:
                            description: |-
                              zones lists zones in order of preference. The next zone is tried when one is out of
                              capacity or quota.
                            items:
                              maxLength: 63
                              type: string
                            maxItems: 16
                            type: array
                            x-kubernetes-list-type: atomic
                        type: object
                        x-kubernetes-validations:
                        - message: set gcp.zone or gcp.zones, not both
                          rule: '!(has(self.zone) && has(self.zones))'
                      healthCheck:
                        description: healthCheck configures the probes.
                        properties:
                          bodyContains:
                            description: bodyContains is a string that must appear
                              in the first 64 KiB of the response.
                            maxLength: 1024
                            type: string
                          caSecretRef:
                            description: |-
                              caSecretRef names a Secret whose key ca.crt holds the CA certificates that verify HTTPS probe URLs and
                              HTTPS proxies. The Secret must have the label crawl.example.com/cloud-init: "true".
                            properties:
                              name:
                                description: name is the name of the Secret.
                                maxLength: 253
                                minLength: 1
                                type: string
                            required:
                            - name
                            type: object
                          exit:
                            description: exit configures checks of the exit address,
                              which is the IP address that targets see.
                            properties:
                              echoURL:
                                description: |-
                                  echoURL is a URL that returns the caller's IP address: alone, in JSON, or in lines of "name: value" or
                                  "name=value". The name is ip, origin, ip_addr, ip_address, remote_addr, remote_address, remote_ip, client_ip,
                                  query or address, in any letter case and at any depth. If the URL also echoes request headers, the worker's
                                  address in X-Forwarded-For, Forwarded, X-Real-IP, X-Client-IP, Client-IP or True-Client-IP is a leak.
                                maxLength: 2048
                                pattern: ^https?://[^\s]+$
                                type: string
                              expect:
                                description: expect is an IP address or CIDR that
                                  the exit address must match.
                                maxLength: 64
                                type: string
                              unique:
                                description: unique requires that no other proxy has
                                  the same exit address.
                                type: boolean
                            type: object
                          expectedStatus:
                            default: 200
                            description: expectedStatus is the HTTP status code of
                              a successful response.
                            format: int32
                            maximum: 599
                            minimum: 100
                            type: integer
                          failureThreshold:
                            default: 3
                            description: failureThreshold is the number of consecutive
                              failures that mark a proxy unhealthy.
                            format: int32
                            maximum: 100
                            minimum: 1
                            type: integer
                          interval:
                            description: |-
                              interval is the time between probes, such as 30s. It must be between 1s and 24h. Defaults to 30s,
                              except in a pool with price.perGB or byteLimit, which gets a probe every 20m and a TCP check every 30s.
                            maxLength: 64
                            type: string
                            x-kubernetes-validations:
                            - message: healthCheck.interval must be between 1s and
                                24h and use the units h, m, s or ms (days are not
                                supported)
                              rule: self.matches('^[+]?([0-9.]+(h|m|[mnuµ]?s))+$|^0$')
                                && duration(self) >= duration('1s') && duration(self)
                                <= duration('24h')
                          quorum:
                            description: quorum is the number of urls that must succeed.
                              Defaults to a majority.
                            format: int32
                            maximum: 2147483647
                            minimum: 1
                            type: integer
                          slowAfter:
                            description: |-
                              slowAfter is the latency, such as 2s, above which a healthy proxy is reported as
                              Slow.
                            maxLength: 64
                            type: string
                            x-kubernetes-validations:
                            - message: healthCheck.slowAfter must be positive and
                                use the units h, m, s or ms (days are not supported)
                              rule: self.matches('^[+]?([0-9.]+(h|m|[mnuµ]?s))+$|^0$')
                                && duration(self) > duration('0s')
                          startupGracePeriod:
                            description: |-
                              startupGracePeriod is the time that a new instance has to start, counted from when it gets its address.
                              During this time, unanswered probes do not count as failures. It ends early when a probe passes. Defaults to
                              5m for virtual machines, and otherwise to 0s.
                            maxLength: 64
                            type: string
                            x-kubernetes-validations:
                            - message: healthCheck.startupGracePeriod must be between
                                0s and 24h and use the units h, m, s or ms (days are
                                not supported)
                              rule: self.matches('^[+]?([0-9.]+(h|m|[mnuµ]?s))+$|^0$')
                                && duration(self) <= duration('24h')
                          successThreshold:
                            default: 1
                            description: successThreshold is the number of consecutive
                              successes that mark a proxy healthy.
                            format: int32
                            maximum: 100
                            minimum: 1
                            type: integer
                          timeout:
                            default: 10s
                            description: timeout is the time limit for fetching each
                              URL, such as 10s. It must be between 100ms and 5m.
                            maxLength: 64
                            type: string
                            x-kubernetes-validations:
                            - message: healthCheck.timeout must be between 100ms and
                                5m and use the units h, m, s or ms (days are not supported)
                              rule: self.matches('^[+]?([0-9.]+(h|m|[mnuµ]?s))+$|^0$')
                                && duration(self) >= duration('100ms') && duration(self)
                                <= duration('5m')
                          url:
                            description: url is fetched through the proxy. Defaults
                              to the worker's --default-probe-url.
                            maxLength: 2048
                            pattern: ^https?://[^\s]+$
                            type: string
                          urls:
                            description: |-
                              urls are fetched through the proxy. A probe passes if at least quorum of them
                              succeed.
                            items:
                              maxLength: 2048
                              pattern: ^https?://[^\s]+$
                              type: string
                            maxItems: 16
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: atomic
                        type: object
                        x-kubernetes-validations:
                        - message: set healthCheck.url or healthCheck.urls, not both
                          rule: '!(has(self.url) && has(self.urls))'
                        - message: healthCheck.quorum may not exceed the number of
                            urls
                          rule: '!has(self.quorum) || (has(self.urls) ? self.quorum
                            <= size(self.urls) : self.quorum == 1)'
                      hetzner:
                        description: hetzner holds settings for providers of type
                          hetzner.
                        properties:
                          image:
                            description: |-
                              image is the name of a system image, such as ubuntu-24.04, or the ID of a snapshot. By default, each new
                              server gets the latest Debian release. A newer release replaces no server.
                            maxLength: 128
                            type: string
                          locations:
                            description: |-
                              locations lists locations, such as fsn1, in order of preference. The next one is tried when one is out of
                              capacity. Defaults to the provider's locations.
                            items:
                              maxLength: 63
                              type: string
                            maxItems: 16
                            type: array
                            x-kubernetes-list-type: atomic
                          serverType:
                            description: |-
                              serverType is the server type, such as cx23. By default, each new server gets the cheapest type that is
                              available in its location.
                            maxLength: 63
                            type: string
                        type: object
                      kubernetes:
                        description: kubernetes holds settings for providers of type
                          kubernetes.
                        properties:
                          image:
                            description: image is the Squid container image. Defaults
                              to the provider's image.
                            maxLength: 512
                            type: string
                          nodeSelector:
                            additionalProperties:
                              type: string
                            description: nodeSelector restricts the pod to nodes with
                              these labels.
                            type: object
                          resources:
                            description: resources are the resource requests and limits
                              of the proxy container.
                            properties:
                              claims:
                                description: |-
                                  Claims lists the names of resources, defined in spec.resourceClaims,
                                  that are used by this container.

                                  This field depends on the
                                  DynamicResourceAllocation feature gate.

                                  This field is immutable. It can only be set for containers.
                                items:
                                  description: ResourceClaim references one entry
                                    in PodSpec.ResourceClaims.
                                  properties:
                                    name:
                                      description: |-
                                        Name must match the name of one entry in pod.spec.resourceClaims of
                                        the Pod where this field is used. It makes that resource available
                                        inside a container.
                                      type: string
                                    request:
                                      description: |-
                                        Request is the name chosen for a request in the referenced claim.
                                        If empty, everything from the claim is made available, otherwise
                                        only the result of this request.
                                      type: string
                                  required:
                                  - name
                                  type: object
                                type: array
                                x-kubernetes-list-map-keys:
                                - name
                                x-kubernetes-list-type: map
                              limits:
                                additionalProperties:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  maxLength: 128
                                  pattern: ^[+-]?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?0*[0-9]{1,3})?$
                                  x-kubernetes-int-or-string: true
                                description: |-
                                  Limits describes the maximum amount of compute resources allowed.
                                  More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/
                                type: object
                              requests:
                                additionalProperties:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  maxLength: 128
                                  pattern: ^[+-]?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?0*[0-9]{1,3})?$
                                  x-kubernetes-int-or-string: true
                                description: |-
                                  Requests describes the minimum amount of compute resources required.
                                  If Requests is omitted for a container, it defaults to Limits if that is explicitly specified,
                                  otherwise to an implementation-defined value. Requests cannot exceed Limits.
                                  More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/
                                type: object
                            type: object
                          tolerations:
                            description: tolerations are the pod's tolerations.
                            items:
                              description: |-
                                The pod this Toleration is attached to tolerates any taint that matches
                                the triple <key,value,effect> using the matching operator <operator>.
                              properties:
                                effect:
                                  description: |-
                                    Effect indicates the taint effect to match. Empty means match all taint effects.
                                    When specified, allowed values are NoSchedule, PreferNoSchedule and NoExecute.
                                  type: string
                                key:
                                  description: |-
                                    Key is the taint key that the toleration applies to. Empty means match all taint keys.
                                    If the key is empty, operator must be Exists; this combination means to match all values and all keys.
                                  type: string
                                operator:
                                  description: |-
                                    Operator represents a key's relationship to the value.
                                    Valid operators are Exists, Equal, Lt, and Gt. Defaults to Equal.
                                    Exists is equivalent to wildcard for value, so that a pod can
                                    tolerate all taints of a particular category.
                                    Lt and Gt perform numeric comparisons (requires feature gate TaintTolerationComparisonOperators).
                                  type: string
                                tolerationSeconds:
                                  description: |-
                                    TolerationSeconds represents the period of time the toleration (which must be
                                    of effect NoExecute, otherwise this field is ignored) tolerates the taint. By default,
                                    it is not set, which means tolerate the taint forever (do not evict). Zero and
                                    negative values will be treated as 0 (evict immediately) by the system.
                                  format: int64
                                  type: integer
                                value:
                                  description: |-
                                    Value is the taint value the toleration matches to.
                                    If the operator is Exists, the value should be empty, otherwise just a regular string.
                                  type: string
                              type: object
                            type: array
                        type: object
                      kvm:
                        description: kvm holds settings for providers of type kvm.
                        properties:
                          cpus:
                            description: cpus is the number of virtual CPUs. Defaults
                              to 1.
                            format: int32
                            maximum: 256
                            minimum: 1
                            type: integer
                          diskGiB:
                            description: diskGiB is the size of the disk, in GiB.
                              Defaults to 10, or the image's size if that is larger.
                            format: int32
                            maximum: 2147483647
                            minimum: 1
                            type: integer
                          firmware:
                            default: efi
                            description: firmware is efi (default; secure boot off)
                              or bios.
                            enum:
                            - efi
                            - bios
                            type: string
                          host:
                            description: |-
                              host pins the VM to one of the provider's hosts. By default, the healthy host with
                              free capacity and the fewest proxies is used.
                            maxLength: 63
                            type: string
                          image:
                            description: image is the name of a base image of the
                              provider. Defaults to the first.
                            maxLength: 253
                            type: string
                          memoryMiB:
                            description: memoryMiB is the memory, in MiB. Defaults
                              to 1024.
                            format: int32
                            maximum: 2147483647
                            minimum: 64
                            type: integer
                          network:
                            description: network is the libvirt network to join.
                            maxLength: 63
                            type: string
                        type: object
                      maxLeases:
                        description: maxLeases is the number of concurrent leases
                          per proxy. Defaults to 10.
                        format: int32
                        maximum: 100000
                        minimum: 1
                        type: integer
                      mode:
                        description: mode can be omitted. It must be Managed for a
                          pool with replicas, and External for a pool with a list.
                        enum:
                        - Managed
                        - External
                        type: string
                      port:
                        description: port is the TCP port that Managed proxies listen
                          on. Defaults to 3128.
                        format: int32
                        maximum: 65535
                        minimum: 1
                        type: integer
                      provider:
                        description: provider is the name of a provider in the providers
                          file. Required with replicas.
                        maxLength: 63
                        minLength: 1
                        type: string
                      replacement:
                        description: |-
                          replacement configures automatic replacement and draining. For Managed members,
                          unhealthyAfter defaults to 10m.
                        properties:
                          bans:
                            description: bans replaces the instance when lease holders
                              report that its address is banned.
                            properties:
                              count:
                                description: count is the number of ban reports that
                                  triggers a replacement.
                                format: int32
                                maximum: 10000
                                minimum: 1
                                type: integer
                              window:
                                default: 10m
                                description: window is the period over which reports
                                  are counted.
                                maxLength: 64
                                type: string
                                x-kubernetes-validations:
                                - message: 'replacement.bans.window must be at least
                                    1s and use the units h, m, s or ms (days are not
                                    supported: write 7d as 168h)'
                                  rule: self.matches('^[+]?([0-9.]+(h|m|[mnuµ]?s))+$|^0$')
                                    && duration(self) >= duration('1s')
                            required:
                            - count
                            type: object
                          drainTimeout:
                            default: 5m
                            description: |-
                              drainTimeout is the maximum time to wait for active leases to end before an instance is replaced or a
                              pool removes a member.
                            maxLength: 64
                            type: string
                            x-kubernetes-validations:
                            - message: replacement.drainTimeout must be between 0s
                                and 24h and use the units h, m, s or ms (days are
                                not supported)
                              rule: self.matches('^[+]?([0-9.]+(h|m|[mnuµ]?s))+$|^0$')
                                && duration(self) >= duration('0s') && duration(self)
                                <= duration('24h')
                          maxAge:
                            description: |-
                              maxAge is the age at which an instance is replaced, such as 168h. The largest unit
                              is h.
                            maxLength: 64
                            type: string
                            x-kubernetes-validations:
                            - message: 'replacement.maxAge must be at least 1m and
                                use the units h, m, s or ms (days are not supported:
                                write 7d as 168h)'
                              rule: self.matches('^[+]?([0-9.]+(h|m|[mnuµ]?s))+$|^0$')
                                && duration(self) >= duration('1m')
                          unhealthyAfter:
                            description: |-
                              unhealthyAfter is how long an instance may fail to respond to probes (reason Dead) before it is replaced,
                              such as 10m. With 0s, an unhealthy instance is not replaced. Defaults to 10m for the members of a pool, and
                              otherwise to 0s. Replacement stops if new instances never pass a probe.
                            maxLength: 64
                            type: string
                            x-kubernetes-validations:
                            - message: 'replacement.unhealthyAfter must be at least
                                0s and use the units h, m, s or ms (days are not supported:
                                write 7d as 168h)'
                              rule: self.matches('^[+]?([0-9.]+(h|m|[mnuµ]?s))+$|^0$')
                                && duration(self) >= duration('0s')
                        type: object
                      rotating:
                        description: rotating declares that each connection to a member
                          has a different exit address.
                        type: boolean
                    type: object
                    x-kubernetes-validations:
                    - message: set only one of kubernetes, gcp, kvm, ec2 and hetzner
                      rule: '(has(self.kubernetes) ? 1 : 0) + (has(self.gcp) ? 1 :
                        0) + (has(self.kvm) ? 1 : 0) + (has(self.ec2) ? 1 : 0) + (has(self.hetzner)
                        ? 1 : 0) <= 1'
                type: object
            type: object
            x-kubernetes-validations:
            - message: set exactly one of replicas and list; autoscale can take the
                place of replicas
              rule: (has(self.replicas) || has(self.autoscale)) != has(self.list)
            - message: a pool cannot switch between replicas and list; create another
                pool
              rule: has(self.list) == has(oldSelf.list)
            - message: a pool with replicas requires template.spec.provider
              rule: has(self.list) || has(self.template.spec.provider)
            - message: provider, port, cloudInit, kubernetes, gcp, kvm, ec2 and hetzner
                do not apply to a pool with a list
              rule: '!has(self.list) || !(has(self.template.spec.provider) || has(self.template.spec.port)
                || has(self.template.spec.cloudInit) || has(self.template.spec.kubernetes)
                || has(self.template.spec.gcp) || has(self.template.spec.kvm) || has(self.template.spec.ec2)
                || has(self.template.spec.hetzner))'
            - message: template.spec.mode must be Managed with replicas and External
                with a list
              rule: '!has(self.template.spec.mode) || (self.template.spec.mode ==
                ''External'') == has(self.list)'
          status:
            default:
              observedGeneration: 0
            description: |-
              status is the observed state of the pool.
              The default makes Flux and Helm wait for the first reconcile.
            properties:
              conditions:
                description: |-
                  conditions are Ready and, for a pool with a list, ListLoaded. ExitsRotate is present while members rotate
                  although the template does not say so.
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    message:
                      description: |-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon.
                        For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date
                        with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition.
                        Producers of specific condition types may define expected values and meanings for this field,
                        and whether the values are considered a guaranteed API.
                        The value should be a CamelCase string.
                        This field may not be empty.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              desiredReplicas:
                description: desiredReplicas is spec.replicas, or the number of entries
                  in the list.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              drainingReplicas:
                description: drainingReplicas is the number of members that are draining
                  or being deleted.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              list:
                description: list describes the last list that loaded successfully.
                properties:
                  change:
                    description: change names the addresses that this revision added
                      and removed, up to 20 of each. It is meant for people.
                    type: string
                  duplicates:
                    description: duplicates is the number of repeated entries that
                      were skipped.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  errors:
                    description: errors gives the line number and the error for each
                      of the first 20 invalid lines.
                    items:
                      type: string
                    type: array
                    x-kubernetes-list-type: atomic
                  exposedColumns:
                    description: exposedColumns names up to 32 columns that are attributes
                      only because the list is read by version 1 of the rules.
                    items:
                      type: string
                    type: array
                    x-kubernetes-list-type: atomic
                  invalidLines:
                    description: invalidLines is the number of lines that could not
                      be parsed.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  readAt:
                    description: readAt is the time of the last accepted download,
                      or when this revision of the Secret was first read.
                    format: date-time
                    pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                    type: string
                  revision:
                    description: revision is the Secret's resourceVersion, or a digest
                      of the downloaded entries.
                    type: string
                  rules:
                    description: |-
                      rules is the version of the rules by which the list is read. It is 3, or for a pool from an earlier release,
                      1/ or 2/ and a digest of spec.list. Such a pool moves to version 3 when it is imported again or spec.list is edited.
                    type: string
                  rulesWarning:
                    description: rulesWarning says how version 3 of the rules would
                      read the list differently, if an earlier version reads it.
                    type: string
                  sequence:
                    description: |-
                      sequence increases whenever the revision changes. A worker uses it to detect that another worker has applied
                      a newer download of the list, and then discards its own.
                    format: int64
                    type: integer
                type: object
              observedGeneration:
                description: observedGeneration is the metadata.generation that this
                  status describes.
                format: int64
                type: integer
              observedInputs:
                description: |-
                  observedInputs is a hash of what the last reconcile read: the spec, the state of the members, and the
                  versions of the Secrets that hold the pool's list and probe results.
                type: string
              readyReplicas:
                description: readyReplicas is the number of members that are Ready
                  and not being removed.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              replicas:
                description: replicas is the number of members that are not being
                  removed.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              selector:
                description: selector is the label selector of the members.
                type: string
              updatedReplicas:
                description: updatedReplicas is the number of members that match the
                  current template and are not being removed.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: the name of a ProxyPool must be at most 50 characters
          rule: size(self.metadata.name) <= 50
    served: true
    storage: true
    subresources:
      scale:
        labelSelectorPath: .status.selector
        specReplicasPath: .spec.replicas
        statusReplicasPath: .status.replicas
      status: {}
