SPIDER_MODULES = ["shop"]
LOG_LEVEL = "ERROR"
TELNETCONSOLE_ENABLED = False
# The cookie middleware may download the public suffix list.
COOKIES_ENABLED = False
