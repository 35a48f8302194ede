name: Newest packages

on:
  schedule:
    - cron: '17 3 * * 2'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  newest:
    name: ${{ matrix.specs }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        specs:
          - test/(unit|integration)/nest/
          - test/integration/fencing/
          - test/integration/backends/
          - test/faults/fencing/
          - test/faults/messages/
    container:
      image: node:26-bookworm
      options: --init --shm-size=6g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/test-container
      - run: npm run test:newest -- '${{ matrix.specs }}'

  # The quick start, in projects from the newest CLI.
  quick-start:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container:
      image: node:26-bookworm
      options: --init --shm-size=6g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/test-container
      - run: npm run apps -- quick-start quick-start-no-observe quick-start-existing
