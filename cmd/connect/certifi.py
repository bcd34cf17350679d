"""Becomes the real certifi, and makes it name the CA bundle of `fairlead connect`."""

import os
import sys
from importlib.machinery import PathFinder

if __name__ == "__main__":  # python -m certifi
    import runpy

    runpy.run_module("certifi.__main__", run_name="__main__")
    sys.exit()

here = os.path.dirname(__file__)
bundle = os.path.join(here, "bundle.pem")

# A nested `fairlead connect` has a stand-in of its own, so look for a package.
found = (PathFinder.find_spec("certifi", [entry]) for entry in sys.path)
real = next((spec for spec in found if spec and spec.origin and spec.submodule_search_locations), None)
if real is None:
    raise ModuleNotFoundError("No module named 'certifi'", name="certifi")

# Other threads already hold this module and wait on its spec, so neither may be replaced.
__package__ = "certifi"
__path__ = __spec__.submodule_search_locations = real.submodule_search_locations
__file__ = __spec__.origin = real.origin
__loader__ = __spec__.loader = real.loader
exec(real.loader.get_code("certifi"))


def where():
    return bundle


def contents():
    with open(bundle, encoding="ascii") as file:
        return file.read()


core = sys.modules.get("certifi.core")
if core:
    core.where = where
    core.contents = contents
