dependencies:
- {name: sub, version: 1.0.0, repository: "@x", tags: [front]}
