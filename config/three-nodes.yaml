# yaml-language-server: $schema=./holdfast.schema.json
#
# A cluster of three nodes with one failover group: a disk with ext4, a floating IP on a MAC address
# of its own, and the application that writes to that disk.
#
# The same file serves all three nodes: `holdfast run --config three-nodes.yaml --node node1`.
# Check it before you use it:            `holdfast config check three-nodes.yaml`.
# A duration needs its unit: 200ms, 2s, 1min or 1h. Unknown keys are refused.

# The name of the cluster. Its hash is part of every reservation key: two clusters on one storage
# must not have the same name.
cluster: example

# node: node1     # Which member this is, if --node is not given.
# invited: true   # Written by `holdfast join`. The members below then only say where to connect.

data-directory: /var/lib/holdfast # The log, vote and private key of this node. Never share or copy it.
socket: /run/holdfast/holdfast.sock # The command line reaches the daemon here.

# The first leader commits timeouts, interconnects and addresses. Change them later with `holdfast apply`.
timeouts:
  detection: 100ms # How long a machine may fail to answer pings before it is declared dead. Use 1s on virtual machines.
  lease: 6s # How long a node keeps serving if it cannot renew its lease. At least three times `detection`.

# log:
#   level: info                          # debug, info, warn, error
#   file: /var/log/holdfast.log          # one JSON object a line; without it: readable lines on stderr
#                                        # after a rotation: `systemctl reload holdfast`, or SIGHUP
#   trace: /var/lib/holdfast/trace  # for `holdfast debug replay`: a ring of about 64 MiB; or `off`

# The last resort: the watchdog resets the machine if the guardian cannot stop a group in time.
# Without a hardware watchdog, run `modprobe softdog nowayout=0`. No other program (systemd, sbd) may use the device.
# watchdog: { device: /dev/watchdog, timeout: 10s }

# The Unix groups that may use the daemon. Root and the daemon's own user always may.
# Without this key, every user who can open the socket (mode 0660) may do everything.
# Members of admin-group are root on every node: they define groups, and a group runs any command as root.
# operators:
#   admin-group: holdfast                # may change the cluster: add only users who may become root
#   read-only-group: holdfast-read       # may read the status, but not the values of `parameters`

# The port for Prometheus. It answers only GET /metrics, and needs no password. Without this key, no port
# is open. The address may differ per node: { per-node: { node1: "10.10.1.1:9413", … } }.
# config/monitoring has alerts, a dashboard for Grafana, and what to write into prometheus.yml.
# metrics: 0.0.0.0:9413

# These receivers are notified of failovers, of each alert that lasts for five seconds, and of the end of that alert.
# Delivery is retried for an hour. A repeated notification keeps its id (Idempotency-Key).
# notifications:
#   - webhook: https://alerts.example.net/holdfast   # POST, one JSON object
#     token-file: /etc/holdfast/alerts.token         # one line, mode 0600; sent as Bearer token
#     least: warning                                 # info, warning (default), critical
#   - command: [/usr/local/bin/page-on-call]          # gets the JSON object on standard input
#     least: critical
#   - syslog: true                                   # by logger(1), into syslog or the journal

# Use at least two networks that do not fail together. The cluster works as long as one is left.
interconnects: [lan-a, lan-b]

# Use an odd number of members. `holdfast member identity --data-directory D` makes a node's key and prints its peer id.
# `number` (1 to 65535) identifies the node in reservation keys. Never reuse it for another node.
members:
  - name: node1
    number: 1
    peer-id: 12D3KooWKz233y1CGbsaU8Mpjus92eA4kqrCJdRoBZ7xkmD9ZuTn
    addresses: { lan-a: "10.10.1.1:7400", lan-b: "10.10.2.1:7400" }
  - name: node2
    number: 2
    peer-id: 12D3KooWAyMhqQvqYvv7t1SvUmDvyUH9Fiis1AHQt1F61HVL5Bsj
    addresses: { lan-a: "10.10.1.2:7400", lan-b: "10.10.2.2:7400" }
  - name: node3
    number: 3
    peer-id: 12D3KooWPj2z5pohryCFgBZtJPFe19iMkpacEaTQbcVbVUruCUwo
    addresses: { lan-a: "10.10.1.3:7400", lan-b: "10.10.2.3:7400" }

# Two members need a witness as their third voter: a small blank disk, or HOST:PORT/KEY of `holdfast witness`.
# The first leader commits it. Change it later with `holdfast witness use`.
# witness: disk:naa.600140500000001a5e00000000000004

# The history of the cluster keeps these definitions, on every node. Do not write passwords here, nor into the
# files of `holdfast apply`: an application reads them from its `environment-file`.
groups:
  - name: ledger
    preferred: [node1, node2] # First choice first. After these comes the node with the fewest groups.

    # These are the defaults.
    # restarts: { count: 2, within: 1min }   # restarts on the same node, before the group fails over
    # failovers: { within: 10min }           # how long a failure counts; `count: 3` limits failovers in that time
    # disk-timeout: 30s                      # fail over if the disk hangs on the owner, and only there, for this long
    # wait-for-lease: true                   # wait for the whole lease; for applications that act outside the disk
    # failback: never                        # now, or a window of the day in UTC: 02:00-04:00
    # only: [node1, node2]                   # on no other node
    # never: [node3]                         # on none of these nodes
    # with: []                               # runs only where these groups run
    # apart: []                              # never on a node that runs one of these
    # after: []                              # starts when these are served, is stopped before them
    # uses: {}                               # such as `memory: 4`; `holdfast apply` sets a node's `capacity`
    # priority: 0                            # a higher priority is placed first when capacity is short
    # budgets: {}                            # serve: 30s, total: 1min; `holdfast group drill` checks them

    # A resource starts after those before it, and stops before them. Storage and network start together.
    # A name defaults to the type.
    # Any resource may set start-timeout, stop-timeout, monitor-interval, monitor-timeout and failure-threshold.
    resources:
      # Name a disk by its identity (VPD page 83h), never as /dev/sdX. The new owner takes it with a SCSI-3
      # persistent reservation. After that the old owner cannot write, even if it was only frozen.
      - name: ledger-disk
        type: disk
        identity: naa.600140500000000000000000000000a1
        # reservation-type: write-exclusive   # uses only one path
        # device: /dev/mapper/ledger     # a multipath map, where its paths are not found by the identity
        # volatile-reservations: true    # accept storage that forgets reservations on power loss
      # By default, this mounts the disk before it, and detects the type (ext4, xfs, ext3 or btrfs).
      - name: ledger-data
        type: filesystem
        disk: ledger-disk
        directory: /srv/ledger
        fstype: ext4
        options: [noatime]

      # A virtual network device on top of `parent`. Its MAC address moves with the group.
      - name: ledger-mac
        type: virtual-mac
        parent: { per-node: { node1: eth2, node2: eth2, node3: enp3s0 } } # may differ
        mac: "02:00:5e:10:00:01"

      # By default, the address goes `on` the virtual-mac before it, or else on the `device` in its subnet.
      - name: ledger-address
        type: floating-ip
        address: 192.0.2.10/24
        on: ledger-mac
        # gateway: 192.0.2.1 # a node that cannot reach the gateway does not take the group
        # gateway-loss: move # the default, `report`, only reports a silent gateway
      # The application gets HOLDFAST_GROUP, _RESOURCE, _NODE, _EPOCH, _REASON, _PREVIOUS_OWNER, _CLEAN.
      - name: ledger-service
        type: application
        needs: [ledger-data, ledger-address] # the default; name fewer to loosen the order
        start-timeout: 20s
        command: [/usr/local/bin/ledger, --data, /srv/ledger]
        directory: /srv/ledger
        environment: { LEDGER_PORT: 7000 }
        # Passwords: NAME=VALUE lines as for systemd, on each node; the file belongs to root and has mode 0600.
        # environment-file: /etc/holdfast/ledger.env
        readiness: { tcp: "192.0.2.10:7000" } # or { http: URL } or { command: [PROGRAM, ARGUMENT] }
        # monitor: { http: "http://192.0.2.10:7001/health" } # the health check; default: as `readiness`
        # recover: [/usr/local/bin/ledger-repair] # before each start; sees HOLDFAST_CLEAN
        # user: ledger # all its commands run as this user
        # stop-signal: SIGINT # or stop: [PROGRAM, ARGUMENT]; default SIGTERM
        # start: [/etc/init.d/ledger, start] # instead of `command`, for a script that exits after the start

      # STONITH: powers the previous owner off before the resources after it start. Use it for a
      # group without a disk, or as a second protection.
      # It runs any program of fence-agents; docs/reference/resource-types.md has all keys.
      # - name: power
      #   type: power-fence
      #   devices:
      #     - { node: node1, program: fence_ipmilan, options: { ip: 10.0.0.1, username: ha, passwd_script: /etc/holdfast/bmc1 } }

# Cluster file systems that all nodes mount at once (experimental). See docs/configure/volumes.md and examples/volume.yaml.
# volumes: []
