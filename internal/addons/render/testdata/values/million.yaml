count: 1000000
