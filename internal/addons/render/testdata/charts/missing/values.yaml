absent: {enabled: false}
