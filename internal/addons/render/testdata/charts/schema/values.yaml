port: 80
name: ok
