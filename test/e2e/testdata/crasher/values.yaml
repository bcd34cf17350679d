script: sleep 3600
