# The allocator may start the garbage collector, which starts goroutines. Without this entry,
# every allocation, and so all of fmt, would count as non-deterministic.
decls:
  runtime.mallocgc: false
  # Its result depends only on its input, but it uses pools and caches.
  encoding/json.Unmarshal: false
