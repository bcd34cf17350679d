# One of image, crash, memory, probe and node.
fault: none
