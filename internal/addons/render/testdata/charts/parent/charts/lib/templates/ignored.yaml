a library makes no objects: {{ fail "never" }}
