tags: {front: false}
