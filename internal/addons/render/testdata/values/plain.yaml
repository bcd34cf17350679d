name: given
big: 12345678
huge: 9007199254740993
ratio: 1e3
dropped: null
nested:
  dropped: null
  b: {c: 1000000}
list: [5000000]
