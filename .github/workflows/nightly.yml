# Explores with new seeds. No other workflow waits for this one.
name: Nightly

on:
  schedule:
    - cron: '17 1 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  explore:
    uses: ./.github/workflows/stage.yml
    with:
      mode: explore --minutes 300

  kubernetes:
    uses: ./.github/workflows/kind.yml
    with:
      parts: kubernetes-{install,accepted,rollout,secrets,recovery,to-tls,scaling,gitops}
