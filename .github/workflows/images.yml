name: Official images and the latest Go

on:
  schedule:
    - cron: '17 3 * * 1' # Mondays
  workflow_dispatch:

permissions:
  contents: read

jobs:
  latest-go:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version: stable
      - run: make test
      - run: make build agent-size

  test-image:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      max-parallel: 4
      matrix:
        # A test in images/catalog checks that these are the catalog's x86-64 entries with SSH.
        image: [
          debian-13, debian-12, ubuntu-26.04, ubuntu-24.04, ubuntu-22.04, rocky-10, rocky-9, alma-10, alma-9, alma-10-v2,
          fedora-45, fedora-44, opensuse-16.1, opensuse-16.0, flatcar, fedora-coreos]
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the version in the result comes from the last tag
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: make test-image IMAGE=${{ matrix.image }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: ${{ matrix.image }}
          path: build/test-image.log
