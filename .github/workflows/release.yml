name: Release

on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+']

permissions:
  contents: read

concurrency:
  group: release-${{ github.ref }}

jobs:
  pack:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - name: Check the tag, and read its section of the changelog
        run: node scripts/release-notes.mjs "$GITHUB_REF_NAME" > notes.md
      - run: npm run audit
      # npm accepts provenance only if the package names the repository that built it.
      - run: npm pkg set repository.type=git "repository.url=git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git"
      - run: npm pack
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: |
            nestjs-locked-*.tgz
            notes.md

  test:
    needs: pack
    uses: ./.github/workflows/full.yml

  apps:
    needs: pack
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: node:24-bookworm
      options: --init --shm-size=6g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/test-container
      - run: npm run apps

  # The jobs that may publish run no code from the repository or its dependencies.
  npm:
    needs: [test, apps]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: npm
    permissions:
      id-token: write
    steps:
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - uses: actions/download-artifact@v8
        with:
          name: release
      # Trusted publishing needs npm 11.5.1 or newer, which Node 24 includes.
      - name: Publish, unless this tarball was published by hand
        run: |
          integrity="sha512-$(openssl dgst -sha512 -binary ./nestjs-locked-*.tgz | base64 -w0)"
          if [ "$(npm view "nestjs-locked@${GITHUB_REF_NAME#v}" dist.integrity)" = "$integrity" ]; then
            echo "This tarball is already on npm."
          else
            npm publish ./nestjs-locked-*.tgz --provenance --access public
          fi

  github:
    needs: npm
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - run: gh release create "$GITHUB_REF_NAME" ./nestjs-locked-*.tgz --verify-tag --notes-file notes.md
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
