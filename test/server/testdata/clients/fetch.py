"""fetch.py LIBRARY URL [PAGES]: prints the body of each request. Only LIBRARY-env has a proxy setting.

With more than BATCH pages, aiohttp reads a line from standard input before each batch.
"""

import asyncio
import os
import ssl
import sys

BATCH = 100
WORKERS = 10

library, url = sys.argv[1:3]
pages = int(sys.argv[3]) if len(sys.argv) > 3 else 2


async def with_aiohttp(**options):
    import aiohttp

    async def work(session, count):
        for _ in range(count):
            async with session.get(url, proxy=proxy) as response:
                print((await response.text()).strip(), flush=True)

    # trust_env would slow each request, and flatter the comparison with capture.
    proxy = os.environ["HTTPS_PROXY"] if library.endswith("-env") else None
    async with aiohttp.ClientSession(connector=aiohttp.TCPConnector(**options)) as session:
        if pages <= BATCH:
            return await work(session, pages)

        for _ in range(pages // BATCH):
            sys.stdin.readline()
            await asyncio.gather(*(work(session, BATCH // WORKERS) for _ in range(WORKERS)))


if library == "aiohttp-certifi":
    import certifi

    asyncio.run(with_aiohttp(ssl=ssl.create_default_context(cafile=certifi.where())))
elif library.startswith("aiohttp"):
    asyncio.run(with_aiohttp(force_close="-close" in library))
elif library == "urllib":
    import urllib.request

    for _ in range(pages):
        print(urllib.request.urlopen(url).read().decode().strip(), flush=True)
else:
    client = __import__(library)
    for _ in range(pages):
        print(client.get(url).text.strip(), flush=True)
