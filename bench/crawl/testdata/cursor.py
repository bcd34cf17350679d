"""Follows a cursor on the server, and fetches the record of each batch. A batch that never arrives is a lost page."""

import os

import requests

api = os.environ["SITE"] + "/api"
missing = set(range(1, int(os.environ["PAGES"]) + 1))
session = requests.Session()
session.headers["Authorization"] = "Bearer example"

print("start")
while batch := session.get(api + "/next?cursor=a").text:
    missing.remove(int(batch))
    record = session.get(f"{api}/records/{batch}")
    print(record.status_code, len(record.content), 0)

for _ in missing:
    print(0, 0, 0, "batch missing")
