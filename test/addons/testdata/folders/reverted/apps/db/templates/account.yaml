# No controller creates it here, and the hook Pod needs it.
{apiVersion: v1, kind: ServiceAccount, metadata: {name: default}}
