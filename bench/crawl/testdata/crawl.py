"""Fetches the pages with the library that the argument names: aiohttp or httpx."""

import asyncio
import os
import sys


async def with_aiohttp():
    import aiohttp

    async with aiohttp.ClientSession(proxy=os.environ["https_proxy"]) as session:

        async def get(url):
            async with session.get(url) as response:
                return response.status, await response.read()

        await crawl(get)


async def with_httpx():
    import httpx

    async with httpx.AsyncClient() as client:

        async def get(url):
            response = await client.get(url)
            return response.status_code, response.content

        await crawl(get)


async def crawl(get):
    pages = iter(range(1, int(os.environ["PAGES"]) + 1))

    async def work():
        for page in pages:
            try:
                status, body = await get(f"{os.environ['SITE']}/{page}")
                print(status, len(body), 0)
            except Exception as error:
                print(0, 0, 0, type(error).__name__, *str(error).split())

    print("start")
    await asyncio.gather(*(work() for _ in range(int(os.environ["CONCURRENCY"]))))


asyncio.run({"aiohttp": with_aiohttp, "httpx": with_httpx}[sys.argv[1]]())
