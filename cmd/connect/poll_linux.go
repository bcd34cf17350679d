package connect

import "golang.org/x/sys/unix"

// pollClosed is the event of a socket whose peer has closed it.
const pollClosed = unix.POLLRDHUP
