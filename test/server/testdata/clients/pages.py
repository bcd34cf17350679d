"""A spider that exports 400 pages of $URL."""

import os

import scrapy


class Pages(scrapy.Spider):
    name = "pages"
    start_urls = [f"{os.environ['URL']}?{i}" for i in range(400)]

    def parse(self, response):
        open("started", "w").close()
        yield {"url": response.url}
