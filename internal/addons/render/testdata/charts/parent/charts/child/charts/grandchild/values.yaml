note: own
