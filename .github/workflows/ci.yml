name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: npm run check

  test:
    name: ${{ matrix.script }}
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        script: [test, 'test:slow', 'test:faults']
    # The tests use the packages of Debian 12, such as PostgreSQL and Chromium, and need root to install them.
    container:
      image: node:26-bookworm
      # --init collects the orphans of killed servers. With more than 4 GiB in /dev/shm, servers keep their data there.
      options: --init --shm-size=6g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/test-container
      - run: npm run ${{ matrix.script }}

  # The entries of test/versions.mjs that the other jobs leave out.
  versions:
    name: ${{ matrix.arguments }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        arguments:
          - --all --only nestjs-12.7
          - --all --only nestjs-11
          - --all --with nestjs-11,kafka test/faults/messages/
          - --all --only nestjs-10
          - --only nestjs-cls-6
          - --extras --project mongodb --only mongodb-8
          - --only mikro-orm-6 --with postgres,mariadb,mysql
          - --only mikro-orm-7.1 --with postgres
          - --slow --with prisma-7,prisma-6,other-drivers,postgres,mariadb,mysql
          - --faults --project faults --with prisma-7,prisma-6,other-drivers,postgres,mariadb,mysql /fencing/ /lost-lease/
          - --faults --project faults --with kafka,rabbitmq-4 /messages/
          - --extras --project prisma --with mysql
    container:
      image: node:26-bookworm
      options: --init --shm-size=6g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/test-container
      - run: npm test -- ${{ matrix.arguments }}

  extras:
    name: ${{ matrix.project }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        project: [prisma, tools, kafka, mongodb, cassandra, extras]
    container:
      image: node:26-bookworm
      options: --init --shm-size=6g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/test-container
      - run: npm run test:extras -- --project ${{ matrix.project }}
