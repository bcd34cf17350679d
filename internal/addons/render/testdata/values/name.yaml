name: n
