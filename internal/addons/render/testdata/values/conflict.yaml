global: {region: {name: x}}
child: {size: {a: 1}, inner: flat}
sharedKey: {a: 1}
