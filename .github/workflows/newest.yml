name: Newest packages

on:
  schedule:
    - cron: '17 3 * * 2'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  stage:
    name: ${{ matrix.stage }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        stage: [nest, clients, drivers, transactions, messages]
    container:
      image: node:26-bookworm
      options: --init --shm-size=6g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/test-container
      - run: npm run test:newest -- --stage ${{ matrix.stage }}
