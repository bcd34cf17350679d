apiVersion: v2
name: parent
version: 1.0.0
appVersion: "2.0"
dependencies:
- name: child
  version: ">=1.0.0"
  condition: child.enabled,global.child
  import-values:
  - shared
  - child: inner
    parent: imported
- name: child
  alias: twin
  version: 1.x.x
  tags: [twins]
- name: spare
  version: 1.0.0
  condition: spare.enabled
- name: lib
  version: 0.1.0
