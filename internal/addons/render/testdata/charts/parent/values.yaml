child:
  color: blue
twin:
  color: red
spare:
  enabled: false
tags:
  twins: true
global:
  region: north
