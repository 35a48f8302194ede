# Attaches the tested tarball to a GitHub release, and publishes it to npm.
#
# Uses trusted publishing, so there is no npm token. Provenance needs a public repository. Only an existing package can
# have a trusted publisher, so publish the first version by hand, without provenance:
#
# 1. Change the installation in README.md and docs/guides/quick-start.md to `npm install nestjs-locked`.
# 2. Push the tag, and wait until the tests have passed and the job `npm` has failed.
# 3. Download the artifact `release` of that run. With npm 12 and two-factor authentication, run:
#
#      npm login
#      npm publish ./nestjs-locked-<version>.tgz --access public
#      npm trust github nestjs-locked --repo <owner>/<repository> --file release.yml --env npm --allow-publish
#
#    The workflow needs `--allow-publish`. The permission to stage a version is not enough.
# 4. Re-run the job `npm`. It finds the same tarball on npm, and passes.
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
          node-version: 26
      - name: Check the tag, and read its section of the changelog
        run: node scripts/release-notes.ts "$GITHUB_REF_NAME" > notes.md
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

  ci:
    needs: pack
    uses: ./.github/workflows/ci.yml

  # With a fixed seed, a second attempt tests the same cases.
  full:
    needs: pack
    uses: ./.github/workflows/full.yml
    with:
      scripts: '["mutants"]'
      seed: '1'

  apps:
    needs: pack
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: node:26-bookworm
      options: --init --shm-size=6g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/test-container
      - run: npm run apps

  # The jobs that may publish run no code from the repository or its dependencies.
  npm:
    needs: [ci, full, apps]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: npm
    permissions:
      id-token: write
    steps:
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: actions/download-artifact@v8
        with:
          name: release
      # Trusted publishing needs npm 11.5.1 or newer, which Node 26 includes.
      - name: Publish, unless this tarball was published by hand
        run: |
          integrity="sha512-$(openssl dgst -sha512 -binary ./nestjs-locked-*.tgz | base64 -w0)"
          if [ "$(npm view "nestjs-locked@${GITHUB_REF_NAME#v}" dist.integrity)" = "$integrity" ]; then
            echo "This tarball is already on npm."
          else
            npm publish ./nestjs-locked-*.tgz --provenance --access public
          fi

  # Independent of npm, so that users can install the built package even if npm refuses it.
  github:
    needs: [ci, full, apps]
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
