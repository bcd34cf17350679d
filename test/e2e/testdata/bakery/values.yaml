image: localhost/squid:dev
# The product that the shop sells. Changing it causes an upgrade.
sells: bread
