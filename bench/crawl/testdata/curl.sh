#!/bin/sh
# Fetches the pages with one curl process. The arguments are further options.
[ "$METHOD" != POST ] || set -- --data query=shoes "$@"
# Without stdbuf, a curl that is stopped would not have reported its last pages.
exec stdbuf -oL curl --silent --parallel --parallel-max "$CONCURRENCY" --cacert "$SSL_CERT_FILE" "$@" \
  --output /dev/null --write-out '%{http_code} %{size_download} 0 %{errormsg}\n' "$SITE/[1-$PAGES]"
