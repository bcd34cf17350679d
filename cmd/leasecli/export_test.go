package leasecli

// CommandOf is Command with a custom retry timeout.
var CommandOf = command
