/** The problem codes about the connections between the nodes. */
import type { ProblemTable } from './table.ts';

export const MESH = {
  IDENTITY_UNREADABLE: {
    cause: 'the identity key of this node cannot be read or is not an Ed25519 key',
    remedy:
      'check the permissions of identity.key; if it is damaged, run `holdfast invite --replace NAME` on a member, ' +
      'and `holdfast join --replace NAME` here. Never restore the whole data directory from a copy',
  },
  IDENTITY_MISSING: {
    cause: 'the data directory has no identity key, so this node cannot prove that it is a member',
    remedy:
      'check that the data directory is correct and mounted; after a reinstallation, ' +
      'run `holdfast invite --replace NAME` on a member, and `holdfast join --replace NAME` here, ' +
      'which shuts the old key out for good. A new member runs `holdfast member identity` first',
  },
  IDENTITY_EXPOSED: {
    cause: 'other users of this machine can read the identity key and could impersonate this node',
    remedy:
      'give it mode 0600; if it may have been copied, get a new key: ' +
      'run `holdfast invite --replace NAME` on a member, and `holdfast join --replace NAME` here',
  },
  IDENTITY_MISMATCH: {
    cause: 'the identity key in the data directory is not the one that the member list names',
    remedy:
      'use the data directory of this member, or correct the peer id in the member list; if its key is lost, ' +
      'run `holdfast invite --replace NAME` on a member, and `holdfast join --replace NAME` here',
  },
  ADDRESS_INVALID: {
    cause: 'the address of an interconnect is missing or is not `host:port`',
    remedy: 'write it as 192.0.2.1:7400 or [2001:db8::1]:7400, one for each interconnect',
  },
  PORT_IN_USE: {
    cause: 'another process listens on this address and port',
    remedy: 'stop the other process (`ss -lntup` names it) or choose another port',
  },
  ADDRESS_NOT_LOCAL: {
    cause: 'the listen address is not configured on any network interface of this machine',
    remedy:
      'bring the interface up (check with `ip address`), or correct the address in the configuration',
  },
  NAME_IS_LOOPBACK: {
    cause:
      "this node's host name resolves to a loopback address, which other machines cannot reach",
    remedy: "write the node's IP address instead of its name, or correct the name in /etc/hosts",
  },
  LISTEN_FAILED: {
    cause: 'the operating system does not let this node listen on its address',
    remedy: 'see the reason in the message; ports below 1024 need CAP_NET_BIND_SERVICE',
  },
  NOT_A_MEMBER: {
    cause: 'a peer that is not a member tried to connect over an interconnect',
    remedy: 'admit it with `holdfast join` if it belongs here; otherwise find out who it is',
  },
  WRONG_DIALLER: {
    cause: 'the member with the larger peer id dialled, but only the smaller one may dial',
    remedy: 'compare the versions and the member lists of the two nodes',
  },
  WRONG_CLUSTER: {
    cause: 'a node of another cluster answered on the address of a member',
    remedy: 'compare the cluster ids and the addresses of the two nodes',
  },
  WRONG_VERSION: {
    cause: 'the two nodes have no protocol version in common',
    remedy: 'upgrade the older node to a release between the two, one node at a time',
  },
  TOKEN_GARBLED: {
    cause: 'the text is not a join token, or the token is damaged',
    remedy: 'copy the whole line that `holdfast invite` printed, from `hf1.` to its end',
  },
  TOKEN_NOT_SIGNED: {
    cause: 'the join token is not signed by one of the members that it names',
    remedy: 'make a new invitation on a member; do not use this token',
  },
  TOKEN_EXPIRED: {
    cause: 'the join token has expired',
    remedy:
      'make a new invitation on a member (`holdfast invite --expires 1h`); compare the clocks',
  },
  TOKEN_EXPOSED: {
    cause: 'a join token was given as an argument, which every user of this machine can read',
    remedy: 'run `holdfast invite --revoke` on a member; paste the next token when `join` asks',
  },
  TOKEN_VERSION_UNKNOWN: {
    cause: 'the join token comes from a release with another token format',
    remedy: 'join with the release that the members run',
  },
  INVITATION_ONLY: {
    cause: 'a peer used the key of an invitation for something other than a join request',
    remedy: 'revoke the invitation (`holdfast invite --revoke`) and find out who has its token',
  },
  INVITATION_NOT_OPEN: {
    cause: 'a member closed the connection: the invitation is used, revoked or expired',
    remedy: 'make a new invitation on a member, and join with it',
  },
  INVITATION_USED: {
    cause: 'another node has already joined with this token',
    remedy: 'make a new invitation; check `holdfast members` if you did not expect that join',
  },
  INVITATION_EXPIRED: {
    cause: "the invitation has expired according to the leader's clock",
    remedy:
      'make a new invitation on a member, and join with it in time; check the clocks of the nodes',
  },
  JOIN_PROOF_WRONG: {
    cause: 'the new node did not prove that it holds its identity key',
    remedy: 'join from the machine whose data directory holds the key; compare the releases',
  },
  JOIN_UNREACHABLE: {
    cause: 'this node cannot reach any member that the token names',
    remedy: 'check the network to those members, and that their daemons run',
  },
  JOIN_REFUSED: {
    cause: 'a member refused the join for a reason that this release does not know',
    remedy: 'read the reason; join with the release that the members run',
  },
  WRONG_INTERCONNECT: {
    cause: 'an address of one interconnect leads to another one',
    remedy: 'compare the cabling and the addresses of the two nodes',
  },
  WRONG_NODE: {
    cause: 'a member uses a name that belongs to another key in the member list',
    remedy: 'compare the node name in its configuration with the member list',
  },
  FRAME_GARBLED: {
    cause: 'a member sent an invalid message',
    remedy: 'look for mixed releases or bad memory; the nodes reconnect automatically',
  },
  FRAME_TOO_LARGE: {
    cause: 'a message to another node was not sent because it is too large',
    remedy: 'lower the limits on appends and snapshot chunks',
  },
  SENDER_FORGED: {
    cause: 'a member sent a message that claims to come from another member',
    remedy: 'find out what runs on that node; this node has closed the connection',
  },
} as const satisfies ProblemTable;
