#!/bin/sh
# Fetches the pages with one curl process. The arguments are further options.
[ "$METHOD" != POST ] || set -- --data query=shoes "$@"
# curl parses its CA file for each connection, which stalls it for seconds on a busy machine if that has the system's
# roots. The bundle of `fairlead connect` begins with the only certificate that is needed.
ca=$(mktemp)
sed '/END CERTIFICATE/q' "$SSL_CERT_FILE" > "$ca"
# Without stdbuf, a curl that is stopped would not have reported its last pages.
exec stdbuf -oL curl --silent --parallel --parallel-max "$CONCURRENCY" --cacert "$ca" "$@" \
  --output /dev/null --write-out '%{http_code} %{size_download} 0 %{errormsg}\n' "$SITE/[1-$PAGES]"
