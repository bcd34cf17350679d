"""Fetches the pages with Requests, and reacts to refusals as the options say. A timeout loses the page."""

import argparse
import itertools
import os
import tempfile
import threading
import time

import requests

parser = argparse.ArgumentParser()
parser.add_argument("paths", nargs="+", help="used in turn; {} is the page's number")
parser.add_argument("--timeout", type=float, default=10)
parser.add_argument("--key", help="send this API key")
parser.add_argument("--post", action="store_true")
parser.add_argument("--sleep", action="store_true", help="after a 429 or 503, sleep for Retry-After or 5 s, and retry")
parser.add_argument("--login", action="store_true", help="sign in at the start, and after a 403")
options = parser.parse_args()

site = os.environ["SITE"]
pages = iter(range(int(os.environ["PAGES"])))
output = threading.Lock()

# As in curl.sh: parsing the system's roots for each connection takes seconds on a busy machine.
with open(os.environ["REQUESTS_CA_BUNDLE"]) as bundle, tempfile.NamedTemporaryFile("w", delete=False) as ca:
    ca.writelines(bundle.read().partition("-----END CERTIFICATE-----\n")[:2])
os.environ["REQUESTS_CA_BUNDLE"] = ca.name


def fetch(session, url):
    method, body = ("POST", {"prompt": "shoes"}) if options.post else ("GET", None)

    for retries in itertools.count():
        if options.login and not session.cookies:
            session.get(site + "/login", timeout=options.timeout)

        response = session.request(method, url, json=body, timeout=options.timeout)
        if options.sleep and response.status_code in (429, 503):
            time.sleep(int(response.headers.get("Retry-After", 5)))
        elif options.login and response.status_code == 403:
            session.cookies.clear()
        else:
            return response.status_code, len(response.content), retries


def work():
    session = requests.Session()
    if options.key:
        session.headers["Authorization"] = "Bearer " + options.key

    for page in pages:
        try:
            result = fetch(session, site + options.paths[page % len(options.paths)].format(page))
        except requests.RequestException as error:
            result = 0, 0, 0, type(error).__name__

        with output:
            print(*result)


print("start")
workers = [threading.Thread(target=work) for _ in range(int(os.environ["CONCURRENCY"]))]
for worker in workers:
    worker.start()
for worker in workers:
    worker.join()
