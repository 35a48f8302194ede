name: Full run

on:
  schedule:
    - cron: '17 3 * * 1'
  workflow_dispatch:
  workflow_call:
    inputs:
      scripts:
        description: The npm scripts to run besides the projects, as a JSON array.
        type: string
        required: true
      seed:
        description: The seed of the random tests.
        type: string
        required: true

permissions:
  contents: read

env:
  # Empty in the weekly run, which tries new seeds.
  LOCKED_SEED: ${{ inputs.seed }}

jobs:
  script:
    name: ${{ matrix.script }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        script: ${{ fromJSON(inputs.scripts || '["check", "mutants", "test:nestjs-11"]') }}
    container:
      image: node:26-bookworm
      options: --init --shm-size=6g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/test-container
      - run: npm run ${{ matrix.script }}

  project:
    name: ${{ matrix.project }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        project: [main, slow, package, faults, harness, timing, prisma, tools, kafka, mongodb, cassandra, extras]
    container:
      image: node:26-bookworm
      options: --init --shm-size=6g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/test-container
      - run: npm run test:all -- --project ${{ matrix.project }}
