resources: [site.yaml, release.yaml]
configMapGenerator:
  - {name: db, envs: [db.env], options: {disableNameSuffixHash: true}}
