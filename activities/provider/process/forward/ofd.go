package forward

// This file takes open file description (OFD) locks. An OFD lock belongs to one open file, whereas a POSIX record lock
// belongs to the whole process. An OFD lock therefore also excludes other goroutines that open the same file, and it is
// not released when the process closes another descriptor of that file.
