/** The disk takes no write of an older owner: src/fencing, src/resources/storage/disk/agent.ts. */
import type { SystemMutant } from './system-mutant.ts';

const takeover = 'src/fencing/protocol/takeover.ts';
const rules = 'src/fencing/protocol/takeover-rules.ts';
const agent = 'src/resources/storage/disk/agent.ts';
const holderFirst = {
  file: takeover,
  find: '[...olderKeys(facts).filter((key) => key !== holder), holder]',
  replace: '[holder, ...olderKeys(facts).filter((key) => key !== holder)]',
};

export const DISKS: readonly SystemMutant[] = [
  {
    name: 'holder-not-judged',
    file: takeover,
    find: 'const read = withHolder(facts, reply.holder);',
    replace: 'const read = withHolder(facts, null);',
    also: [holderFirst],
    breaks: 'Fencing: who holds the disk is judged before it is preempted',
    scenario: 'takeovers',
    within: 24,
  },
  {
    name: 'register-and-ignore',
    file: 'src/demo/disk/verbs.ts',
    find: "        action: 'register',\n        key: command.current,",
    replace: "        action: 'register-and-ignore',\n        key: command.current,",
    breaks: 'Fencing: REGISTER compares and swaps, it never ignores the key that is there',
    scenario: 'exploration of overtaking',
    within: 1,
  },
  {
    name: 'newer-keys-preempted',
    file: rules,
    find: "const rivals = facts.keys.filter((key) => standing(goal.key, key) === 'rival');",
    replace: "const rivals = facts.keys.filter((key) => standing(goal.key, key) === 'foreign');",
    breaks: 'Fencing: a newer key is never preempted',
    scenario: 'takeovers',
    within: 24,
  },
  {
    name: 'strangers-preempted',
    file: rules,
    find: "const foreign = facts.keys.find((key) => standing(goal.key, key) === 'foreign');",
    replace:
      "const foreign = facts.keys.find((key) => key === 0n && standing(goal.key, key) === 'foreign');",
    breaks: 'Fencing: a key that is not of this cluster is never stolen',
    scenario: 'disks',
    within: 12,
  },
  {
    name: 'tag-from-the-name',
    file: agent,
    find: 'return clusterTag(uniqueName);',
    replace: 'return clusterTag(uniqueName && clusterId);',
    breaks: 'Fencing: the keys of a new cluster carry its identity',
    scenario: 'namesake',
    within: 4,
  },
  {
    name: 'unissued-keys-preempted',
    file: 'src/fencing/protocol/key.ts',
    find: 'return epoch === newest && !issued.some(covers);',
    replace: 'return epoch > newest && !issued.some(covers);',
    breaks:
      'Fencing: a cluster without an identity takes a disk only from a key that it has issued',
    scenario: 'older namesake',
    within: 4,
  },
  {
    name: 'issued-keys-forgotten',
    file: 'src/cluster/issued-keys.ts',
    find: '    return [...ranges, added];',
    replace: '    return [added];',
    breaks: 'Fencing: the record of keys forgets no earlier owner',
    scenario: 'older cluster',
    within: 4,
  },
  {
    name: 'preempt-without-abort',
    file: takeover,
    find: "kind: canAbort ? 'preempt-and-abort' : 'preempt',",
    replace: "kind: canAbort ? 'preempt' : 'preempt',",
    breaks: 'Fencing: PREEMPT AND ABORT, since writes are under way',
    scenario: 'writes',
    within: 24,
  },
  {
    name: 'no-reset-where-abort-is-missing',
    file: rules,
    find: '  if (facts.unaborted.length > 0 || facts.gap) return true;\n',
    replace: '  if (facts.unaborted.length > 0 || facts.gap) return false;\n',
    breaks: 'Fencing: where an abort is not certain, LOGICAL UNIT RESET',
    scenario: 'writes',
    within: 40,
  },
  {
    name: 'register-without-aptpl',
    file: takeover,
    find: "        aptpl: goal.aptpl,\n      };\n    case 'reserving'",
    replace: "        aptpl: false,\n      };\n    case 'reserving'",
    also: [
      {
        file: takeover,
        find: "return { kind: 'register', path, current: key, key, aptpl };",
        replace: "return { kind: 'register', path, current: key, key, aptpl: aptpl && false };",
      },
    ],
    breaks: 'Fencing: every REGISTER sets APTPL',
    scenario: 'disks',
    within: 2,
  },
  {
    name: 'defence-off',
    file: agent,
    find: 'return verdictOutcome(',
    replace: 'return taken.epoch > 0 ? OK : verdictOutcome(',
    breaks: 'Fencing: the owner looks after its key and reservation',
    scenario: 'targets',
    within: 24,
  },
  {
    name: 'preempt-believed',
    file: 'src/fencing/protocol/defence.ts',
    find: "return { kind: 'reading-back', facts: { ...facts, keys, preempted, repeats: 0 } };",
    replace: 'return nextPath({ ...facts, keys, preempted });',
    breaks: 'Fencing: the owner reads the keys after each preempt, and reports one that survives',
    scenario: 'surviving key',
    within: 2,
  },
  {
    name: 'holder-preempted-first',
    ...holderFirst,
    breaks: 'Fencing: a takeover preempts the holder last',
    scenario: 'inherited key',
    within: 2,
  },
  {
    name: 'registers-beside-a-lost-mount',
    file: agent,
    find: '    return await (prove?.(device) ?? proveIdle(device.blockDevices, watch));',
    replace:
      '    const proof = await prove?.(device);\n    return proof?.ok === true ? proof : await proveIdle(null);',
    breaks: 'Fencing: a node that holds something registers nothing',
    scenario: 'mounts',
    within: 24,
  },
  {
    name: 'reservation-given-back',
    file: agent,
    find: '    this.#taken.delete(nameOf(definition, context));\n    return OK;',
    replace: `    const before = this.#taken.get(nameOf(definition, context));
    const { signal } = new AbortController();
    for (const path of before?.held?.paths ?? []) {
      const current = before?.held?.key ?? 0n;
      const command = { kind: 'register', path, current, key: 0n, aptpl: true } as const;
      void before?.device.execute(command, signal);
    }
    this.#taken.delete(nameOf(definition, context));
    return OK;`,
    breaks: 'Fencing: whoever stops leaves key and reservation in place',
    scenario: 'operators',
    within: 60,
  },
];
