name: Full run

on:
  schedule:
    - cron: '17 3 * * 1'
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  # The results of these do not depend on the version of Node.
  script:
    name: ${{ matrix.script }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        script: [check, mutants, 'test:nestjs-11']
    container:
      image: node:24-bookworm
      options: --init --shm-size=6g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/test-container
      - run: npm run ${{ matrix.script }}

  project:
    name: ${{ matrix.project }}, Node ${{ matrix.node }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        node: [20, 22, 24, 26]
        project:
          - unit
          - integration
          - redis
          - postgres
          - sql
          - redis-sql
          - slow
          - package
          - e2e
          - faults
          - transactions
          - messages
          - samples
          - harness
          - timing
          - prisma
          - tools
          - mysql
          - kafka
          - mongodb
          - cassandra
          - extras
    container:
      image: node:${{ matrix.node }}-bookworm
      options: --init --shm-size=6g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/test-container
      - run: npm run test:all -- --project ${{ matrix.project }}
