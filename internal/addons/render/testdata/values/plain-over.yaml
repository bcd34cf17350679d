nested:
  b: null
  d: [1.5, true, null]
name: over
