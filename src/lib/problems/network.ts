/** The problem codes about floating addresses and the client network. */
import type { ProblemTable } from './table.ts';

export const NETWORK = {
  ADDRESS_DUPLICATE: {
    cause: 'another machine answers for a floating address (an IP address conflict)',
    remedy: 'find that machine by the MAC address in the message, and remove the address from it',
  },
  ADDRESS_PRECONFIGURED: {
    cause: 'this node has a routed floating address although it does not serve the group',
    remedy:
      "usually a cloud's guest agent has configured it; turn that off, and remove the address or its local route",
  },
  ADDRESS_TAKEN: {
    cause:
      'the new floating address is already in use on another machine, so Holdfast did not bring it up',
    remedy:
      'correct the address; or remove it from the machine with that MAC address, and run `holdfast cleanup`',
    // A later try would take the address while the other machine reboots.
    lasts: true,
  },
  ADDRESS_NOT_LIVE: {
    cause: 'the guardian did not open the packet filter for a floating address in time',
    remedy:
      "check the node's log to see why the guardian (the process that enforces leases) did not confirm the lease",
  },
  CLIENT_NETWORK_FLOODED: {
    cause: 'the client network is flooded with frames, so the node would not notice a missing VLAN',
    remedy:
      'find the sender with `tcpdump -e ether proto 0x88b5`, or limit broadcasts on the switch',
  },
  CLIENT_NETWORK_SILENT: {
    cause:
      'the link is up, but the node cannot reach any other node on the network of a floating address',
    remedy:
      "check the VLANs of the node's switch port; it must pass broadcasts of EtherType 0x88b5",
  },
  GATEWAY_SILENT: {
    cause: 'the gateway of a floating address does not answer',
    remedy:
      'check the gateway, the cable and the switch; until the gateway responds, this node cannot take the group',
  },
  FIREWALL_CLOSED: {
    cause: "the node's firewall blocks all clients from a port of a floating address",
    remedy: 'open the port on that node; `holdfast doctor` there names the port and the chain',
  },
  FIREWALL_OMITS_MAC: {
    cause:
      "the node's firewall allows clients on the parent interface, but not on the virtual MAC interface",
    remedy:
      'repeat the parent rule with `iifname "hf*"` (nftables), or for the interface `hf+` (iptables, ufw, firewalld)',
  },
  FIREWALL_REVERSE_PATH: {
    cause:
      "the firewall's reverse path filter drops packets to a virtual MAC, because replies leave by its parent",
    remedy:
      'set `IPv6_rpfilter=no` in /etc/firewalld/firewalld.conf and reload, or exempt `hf*` from your `fib` rule',
  },
  IPV6_DISABLED: {
    cause: 'IPv6 is disabled on the network interface of a floating IPv6 address',
    remedy: 'run `sysctl net.ipv6.conf.DEVICE.disable_ipv6=0`, and correct /etc/sysctl.d',
  },
  LINK_DOWN: {
    cause: 'the network interface of a floating address or a virtual MAC has no carrier',
    remedy: 'check the cable, the switch port and the state of the NIC',
  },
} as const satisfies ProblemTable;
