crash: false
