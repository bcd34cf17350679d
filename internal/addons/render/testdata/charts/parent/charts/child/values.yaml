color: green
size: 5
exports:
  shared:
    sharedKey: from-child
inner:
  deep: {a: 1}
  size: 7
grandchild:
  enabled: true
  note: set by child
