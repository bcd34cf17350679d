# Reads a diff of gofmt'd Go files with no context lines, and reports the added lines that hide an assignment.
# golangci-lint has no such check.

function report(message) {
  print file ":" line ": " message
  failed = 1
}

/^\+\+\+ / { file = substr($2, 3); next }
/^@@ / { line = int(substr($3, 2)) - 1; next }
!/^\+/ { next }

{
  line++
  code = substr($0, 2)
  sub(/^\t+(\} else )?/, "", code)

  # Only the commas outside literals, comments and brackets separate values.
  gsub(/"([^"\\]|\\.)*"|`[^`]*`|'([^'\\]|\\.)*'/, "_", code)
  sub(/ *\/\/.*/, "", code)
  written = code
  while (gsub(/\([^()]*\)|\[[^][]*\]|\{[^{}]*\}/, "._", code)) {}

  # A swap needs its tuple, and `got, want :=` is the idiom of tests.
  split(written, sides, / = /)
  if (split(sides[1], names, /, /) == 2 && sides[2] == names[2] ", " names[1]) next
  if (code ~ /^(if )?got, want := /) next

  if (code ~ /^(if |switch |var )?[[:alnum:]_.*]+(, [[:alnum:]_.*]+)+ :?= [^;({[`]*,/) {
    report("write one assignment per line")
  } else if (code ~ /^(if|switch) ([[:alnum:]_*]+, )*[[:alnum:]_*]*\.[[:alnum:]_.*, ]* [-+|&]?= /) {
    report("assign to the field or element on its own line, before the condition")
  }
}

END { exit failed }
