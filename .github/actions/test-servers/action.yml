name: Install the test servers
description: Prepares a Debian 12 container for the tests.

inputs:
  extra-packages:
    description: Further Debian packages, separated by spaces.
    default: ''

runs:
  using: composite
  steps:
    # The checkout belongs to the runner's user, so git would refuse to use it as root.
    - name: Trust the checkout
      shell: bash
      run: git config --global --add safe.directory "$GITHUB_WORKSPACE"

    # A spec installs any package that is missing here, but the installation then counts against its timeout.
    - name: Install the test servers and lock clients
      shell: bash
      env:
        EXTRA_PACKAGES: ${{ inputs.extra-packages }}
      run: >-
        sh scripts/apt-install.sh
        redis-server postgresql pgbouncer mariadb-server-core mariadb-client-core zookeeper
        rabbitmq-server nats-server mosquitto faketime
        default-jdk-headless libcurator-recipes-java libslf4j-java python3-redis python3-kazoo
        $EXTRA_PACKAGES

    - name: Install micromamba for MySQL, MongoDB and other Node versions
      uses: mamba-org/setup-micromamba@v2
      with:
        micromamba-binary-path: /usr/local/bin/micromamba
        init-shell: none
