port: many
name: null
