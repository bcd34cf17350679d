name: default-name
replicas: 3
big: 1000000
huge: 9007199254740993
ratio: 0.5
dropped: kept
nested:
  a: 1
  dropped:
    x: 1
list: [1, 2000000, three]
