"""A spider with no proxy code. It prints the body of each page in $URLS."""

import os

import scrapy


class Shop(scrapy.Spider):
    name = "shop"
    start_urls = os.environ["URLS"].split()

    def parse(self, response):
        print(response.text.strip())
