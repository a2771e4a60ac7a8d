# Runs the acceptance script on cloud images of other distributions, under KVM (see docs/install/distributions.md).
# Change a row of the table of systems in docs/install/limits.md only after its job has passed.
name: distributions

on:
  schedule:
    - cron: '43 3 * * 1'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  acceptance:
    name: ${{ matrix.system }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        include:
          - system: rocky-9
            image: https://dl.rockylinux.org/pub/rocky/9/images/x86_64/Rocky-9-GenericCloud-Base.latest.x86_64.qcow2
            selinux: Enforcing
          - system: ubuntu-24.04
            image: https://cloud-images.ubuntu.com/releases/noble/release/ubuntu-24.04-server-cloudimg-amd64.img
            selinux: none
    defaults:
      run:
        # Named, it has `pipefail`.
        shell: bash
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          cache: npm
      - name: Install rpmbuild and libvirt
        run: |
          sudo apt-get update
          sudo apt-get install -y rpm qemu-system-x86 qemu-utils libvirt-daemon-system virtinst cloud-image-utils
      - run: npm run package
      - name: Boot three guests
        env:
          IMAGE: ${{ matrix.image }}
        run: test/tools/acceptance/boot-guests.sh "$IMAGE" "$RUNNER_TEMP/guests"
      - name: Run the acceptance script
        run: |
          echo erase | test/tools/acceptance/acceptance.sh --ssh-config "$RUNNER_TEMP/guests/ssh-config" \
            node1=/dev/vdb node2=/dev/vdb witness | tee "$RUNNER_TEMP/report"
      # Without an enforcing policy, the absence of denials would prove nothing.
      - name: Check the mode of SELinux
        env:
          MODE: ${{ matrix.selinux }}
        run: |
          test "$(grep -c ", SELinux: $MODE\$" "$RUNNER_TEMP/report")" = 3
      - name: Show the consoles
        if: failure()
        run: sudo sh -c 'tail -n 100 /var/log/libvirt/qemu/*-console.log'
