# Runs each family of the simulation with seeds that no test has used. A failure prints the command that repeats it.
name: nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  simulation:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    # Volumes are experimental.
    continue-on-error: ${{ matrix.family == 'volume' }}
    strategy:
      fail-fast: false
      matrix:
        family: [mixed, storm, living, witness, volume, mirror, replicated, hiccups, one-network]
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          cache: npm
      - name: Simulate 100 new seeds
        env:
          FAMILY: ${{ matrix.family }}
        run: |
          first=$(shuf -i 1000000-2000000000 -n 1)
          echo "The first seed is $first."
          npm run sim -- --family "$FAMILY" --first "$first" --seeds 100
      # The simulation saves the shrunk script of a failure there.
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: regressions-${{ matrix.family }}
          path: test/tools/simulation/regressions
