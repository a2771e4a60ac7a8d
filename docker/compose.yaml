# Three nodes, two interconnects, a public network and a disk with reservations that is emulated:
#   export COMPOSE_FILE=docker/compose.yaml
#   docker compose up --build --detach
#   docker compose exec node1 holdfast status
#   docker compose exec client node ask.js     # who serves, asked at the floating address
#   docker compose kill node1                  # and ask again
#   docker compose down --volumes              # nothing is left
# docs/install/try-with-docker.md goes through it, and a fourth node joins there.
# This is only for learning: the emulated disk has no authentication, and all nodes share one machine.

x-node: &node
  image: holdfast
  depends_on:
    setup: { condition: service_completed_successfully }
    storage: { condition: service_started }
  # These capabilities allow addresses, the packet filter, gratuitous ARP and a high priority. All others are dropped.
  cap_drop: [ALL]
  cap_add: [NET_ADMIN, NET_RAW, SYS_NICE, CHOWN, DAC_OVERRIDE, SETUID, SETGID, SETPCAP]
  # Containers inherit `arp_announce` from their host. Where it is set, a floating address needs this option, and a
  # node that is not root cannot set it.
  sysctls: { net.ipv4.conf.all.promote_secondaries: 1 }
  # The groups stop gracefully before the container exits.
  stop_grace_period: 30s

services:
  # Makes the keys of the nodes and their configuration, once.
  setup:
    image: holdfast
    build: { context: .., dockerfile: docker/Dockerfile }
    environment: { HOLDFAST_USER: root }
    command: [sh, /opt/holdfast/example/setup.sh]
    healthcheck: { disable: true }
    volumes:
      - cluster:/etc/holdfast
      - node1:/data/node1
      - node2:/data/node2
      - node3:/data/node3

  storage:
    image: holdfast
    depends_on:
      setup: { condition: service_completed_successfully }
    command:
      [
        node,
        /opt/holdfast/emulated-storage.js,
        --listen,
        "0.0.0.0:7500",
        --lun,
        0=naa.60014050000000000000000000000001,
      ]
    healthcheck: { disable: true }
    networks:
      storage: { ipv4_address: 10.77.4.10 }

  node1:
    <<: *node
    hostname: node1
    command: [sh, /opt/holdfast/example/node.sh, node1]
    volumes: ["cluster:/etc/holdfast:ro", "node1:/var/lib/holdfast"]
    networks:
      lan-a: { ipv4_address: 10.77.1.11 }
      lan-b: { ipv4_address: 10.77.2.11 }
      public: { ipv4_address: 10.77.3.11 }
      storage: { ipv4_address: 10.77.4.11 }

  node2:
    <<: *node
    hostname: node2
    command: [sh, /opt/holdfast/example/node.sh, node2]
    volumes: ["cluster:/etc/holdfast:ro", "node2:/var/lib/holdfast"]
    networks:
      lan-a: { ipv4_address: 10.77.1.12 }
      lan-b: { ipv4_address: 10.77.2.12 }
      public: { ipv4_address: 10.77.3.12 }
      storage: { ipv4_address: 10.77.4.12 }

  node3:
    <<: *node
    hostname: node3
    command: [sh, /opt/holdfast/example/node.sh, node3]
    volumes: ["cluster:/etc/holdfast:ro", "node3:/var/lib/holdfast"]
    networks:
      lan-a: { ipv4_address: 10.77.1.13 }
      lan-b: { ipv4_address: 10.77.2.13 }
      public: { ipv4_address: 10.77.3.13 }
      storage: { ipv4_address: 10.77.4.13 }

  # This node is not started at first. It joins with an invitation, as the manual shows, and then starts like the others. The token
  # goes through a pipe: `docker inspect` would reveal it in the container's environment or command.
  node4:
    <<: *node
    profiles: [joins]
    hostname: node4
    command: [holdfast, run, --config, /var/lib/holdfast/holdfast.yaml]
    volumes: ["node4:/var/lib/holdfast"]
    networks:
      lan-a: { ipv4_address: 10.77.1.14 }
      lan-b: { ipv4_address: 10.77.2.14 }
      public: { ipv4_address: 10.77.3.14 }
      storage: { ipv4_address: 10.77.4.14 }

  # A client outside the cluster, which connects to the floating address.
  client:
    image: holdfast
    depends_on:
      setup: { condition: service_completed_successfully }
    working_dir: /opt/holdfast/example
    command: [sleep, infinity]
    healthcheck: { disable: true }
    networks:
      public: { ipv4_address: 10.77.3.20 }

volumes:
  cluster:
  node1:
  node2:
  node3:
  node4:

networks:
  lan-a: { ipam: { config: [{ subnet: 10.77.1.0/24 }] } }
  lan-b: { ipam: { config: [{ subnet: 10.77.2.0/24 }] } }
  public: { ipam: { config: [{ subnet: 10.77.3.0/24 }] } }
  storage: { ipam: { config: [{ subnet: 10.77.4.0/24 }] } }
