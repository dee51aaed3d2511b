name: Draft release

on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+*']

permissions:
  contents: read

jobs:
  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
          cache: false
      - name: Check that the tag matches the source
        if: ${{ !contains(github.ref_name, '-') }}
        run: grep -xF "const Release = \"${GITHUB_REF_NAME#v}\"" cmd/lpmos/cli/version.go
      # A commit may have the tags of both a release candidate and its release.
      - run: make agent-size packages VERSION="$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: build/packages
          if-no-files-found: error

  # Only this job can write to the repository, and it runs no code from the build.
  draft:
    needs: packages
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: packages
      # GitHub replaces special characters in file names, which would no longer match the checksum file.
      - name: Remove the tilde from a release candidate's file names
        run: |
          shopt -s nullglob
          for file in *'~'*; do mv -- "$file" "${file//'~'/.}"; done
          sed -i 's/~/./g' SHA256SUMS
      - run: sha256sum -c SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --prerelease="$PRERELEASE" --notes 'See CHANGELOG.md.' ./*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          PRERELEASE: ${{ contains(github.ref_name, '-') }}
