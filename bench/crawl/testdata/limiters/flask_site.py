"""Serves each address 10 searches a minute, and any number of items. A refusal is a 429 without Retry-After."""

import os

from flask import Flask
from flask_limiter import Limiter
from flask_limiter.util import get_remote_address
from werkzeug.middleware.proxy_fix import ProxyFix

app = Flask(__name__)
app.wsgi_app = ProxyFix(app.wsgi_app)
limiter = Limiter(get_remote_address, app=app, storage_uri="memory://")
page = "x" * int(os.environ["PAGE_SIZE"])


@app.get("/search")
@limiter.limit("10/minute")
def search():
    return page


@app.get("/items/<int:number>")
def item(number):
    return page


app.run("127.0.0.1", int(os.environ["PORT"]), threaded=False)
