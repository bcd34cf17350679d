child:
  enabled: false
spare:
  enabled: true
tags:
  twins: true
twin:
  size: 1000000
  grandchild: {enabled: false}
global:
  region: south
