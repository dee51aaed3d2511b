# Read by .ci/lint-new, which picks the build tags and the lines that are new.
version: "2"
run:
  allow-parallel-runners: true # two checkouts do not refuse each other
linters:
  default: standard
  settings:
    errcheck:
      exclude-functions:
        # It has checked the error itself, and returns it for a closer look.
        - (*github.com/lpmos/lpmos/consensus/fleet.rig).refused
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
