name: Prepare the test container
description: Prepares a Debian 12 container for the test commands, which install their own servers.

runs:
  using: composite
  steps:
    # The checkout belongs to the runner's user, so git would refuse to use it as root.
    - name: Trust the checkout
      shell: bash
      run: git config --global --add safe.directory "$GITHUB_WORKSPACE"

    - name: Install micromamba for the servers that Debian lacks, such as MySQL and MongoDB
      uses: mamba-org/setup-micromamba@v3
      with:
        micromamba-binary-path: /usr/local/bin/micromamba
        init-shell: none

    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: 25

    - name: Fail instead of leaving out the specs of a missing server
      shell: bash
      run: echo LOCKED_REQUIRE_SERVERS=1 >> "$GITHUB_ENV"
