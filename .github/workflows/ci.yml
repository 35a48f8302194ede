name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 3 * * 1'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    name: Node ${{ matrix.node }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && 300 || 45 }}
    strategy:
      fail-fast: false
      matrix:
        node: [20, 22, 24, 26]
    # The tests use the packages of Debian 12, such as Java 17 and Chromium, and need root to install them.
    container:
      image: node:${{ matrix.node }}-bookworm
      # --init collects the orphans of killed servers. With more than 4 GiB in /dev/shm, servers keep their data there.
      options: --init --shm-size=6g
    env:
      IS_FULL_RUN: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false

      # The checkout belongs to the runner's user, so git would refuse to use it as root.
      - name: Trust the checkout
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"

      # A spec installs any package that is missing here, but the installation then counts against its timeout.
      - name: Install the test servers and lock clients
        run: >-
          sh scripts/apt-install.sh
          redis-server postgresql pgbouncer mariadb-server-core mariadb-client-core zookeeper
          rabbitmq-server nats-server mosquitto faketime
          default-jdk-headless libcurator-recipes-java libslf4j-java python3-redis python3-kazoo

      - name: Install micromamba for MySQL, MongoDB and other Node versions
        uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none

      # The stages of .ci/run, except the one on Node 26, which the matrix covers.
      - name: Run npm test
        if: env.IS_FULL_RUN != 'true'
        run: npm test

      - name: Run npm run test:slow
        if: ${{ !cancelled() && env.IS_FULL_RUN != 'true' }}
        run: npm run test:slow

      - name: Run npm run test:faults
        if: ${{ !cancelled() && env.IS_FULL_RUN != 'true' }}
        run: npm run test:faults

      - name: Install Chromium, and Maven for Kafka and Cassandra
        if: env.IS_FULL_RUN == 'true'
        run: sh scripts/apt-install.sh chromium maven

      - name: Run npm run test:all
        if: env.IS_FULL_RUN == 'true'
        run: npm run test:all
