#!/bin/sh
# Serves each address a request a second, after a burst of 5. A refusal is a 503 without Retry-After.
set -e
cd "$DIR"
head -c "$PAGE_SIZE" /dev/zero | tr '\0' x > page
cat > nginx.conf <<END
daemon off;
master_process off;
pid nginx.pid;
error_log stderr crit;
events {}
http {
  access_log off;
  client_body_temp_path temp;
  fastcgi_temp_path temp;
  proxy_temp_path temp;
  scgi_temp_path temp;
  uwsgi_temp_path temp;
  limit_req_zone \$http_x_forwarded_for zone=addresses:1m rate=1r/s;
  server {
    listen 127.0.0.1:$PORT;
    root .;
    limit_req zone=addresses burst=5 nodelay;
    try_files /page =404;
  }
}
END
exec nginx -p "$DIR" -c nginx.conf -e stderr
