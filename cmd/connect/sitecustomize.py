"""Repeats a connect call that a signal has interrupted. `fairlead connect` puts this file on PYTHONPATH.

Python assumes that an interrupted call proceeds in the background. A captured call has not started by then, so Python
would report success for a socket that is not connected.
"""

import os
import sys


def repeat_interrupted_calls():
    import errno
    import socket

    original = socket.socket.connect

    def is_lost(sock):
        try:
            sock.getpeername()
        except OSError as error:
            if error.errno != errno.ENOTCONN:
                return False

            # A socket that its server has just reset has no peer either, but it has a port.
            if sock.family in (socket.AF_INET, socket.AF_INET6):
                return sock.getsockname()[1] == 0

            return sock.family == socket.AF_UNIX

        return False

    def connect(self, address):
        while True:
            try:
                original(self, address)
            except InterruptedError:
                # Only a non-blocking socket reports the signal. For another, a handler has raised this.
                if self.gettimeout() != 0:
                    raise
            else:
                if not is_lost(self):
                    return

    socket.socket.connect = connect


def load_next():
    """Loads the module that this one hides. If there is none, Python ignores the ImportError."""
    sys.path[:] = [path for path in sys.path if path != os.path.dirname(__file__)]
    del sys.modules[__name__]
    import sitecustomize


try:
    if sys.version_info >= (3, 5):
        repeat_interrupted_calls()
finally:
    load_next()
