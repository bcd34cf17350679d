"""Fetches the pages with Scrapy, whose RetryMiddleware repeats a failed page twice by default."""

import os

import scrapy
from scrapy.spidermiddlewares.httperror import HttpError


class Pages(scrapy.Spider):
    name = "pages"
    custom_settings = {
        "CONCURRENT_REQUESTS": int(os.environ["CONCURRENCY"]),
        "CONCURRENT_REQUESTS_PER_DOMAIN": int(os.environ["CONCURRENCY"]),
        # The cookie middleware may download the public suffix list.
        "COOKIES_ENABLED": False,
        "TELNETCONSOLE_ENABLED": False,
        "LOG_LEVEL": "WARNING",
    }

    async def start(self):
        print("start")
        post = {"method": "POST", "body": "query=shoes"} if os.environ["METHOD"] == "POST" else {}
        for page in range(1, int(os.environ["PAGES"]) + 1):
            yield scrapy.Request(f"{os.environ['SITE']}/{page}", errback=self.failed, **post)

    def parse(self, response):
        print(response.status, len(response.body), response.meta.get("retry_times", 0))

    def failed(self, failure):
        if failure.check(HttpError):
            self.parse(failure.value.response)
        else:
            print(0, 0, 0, failure.type.__name__, *failure.getErrorMessage().split())
