"""Imports the real certifi, and makes it name the CA bundle of `fairlead connect`."""

import os
import sys

here = os.path.dirname(__file__)
path = sys.path[:]
shim = sys.modules.pop("certifi")

try:
    sys.path[:] = [entry for entry in path if entry != here]
    import certifi
finally:
    sys.path[:] = path

bundle = os.path.join(here, "bundle.pem")


def contents():
    with open(bundle, encoding="ascii") as file:
        return file.read()


for module in (certifi, getattr(certifi, "core", certifi)):
    module.where = lambda: bundle
    module.contents = contents
