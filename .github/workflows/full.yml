name: Full run

on:
  schedule:
    - cron: '17 3 * * 1'
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  stage:
    name: ${{ matrix.stage }}, Node ${{ matrix.node }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        node: [20, 22, 24, 26]
        stage: [fault-matrix, harness, samples, transactions, compatibility, faults, specs, timing]
        # The results of these do not depend on the version of Node.
        include:
          - { node: 24, stage: checks }
          - { node: 24, stage: mutants }
    container:
      image: node:${{ matrix.node }}-bookworm
      options: --init --shm-size=6g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/test-container
      - run: npm run test:all -- --stage ${{ matrix.stage }}
