/** The orders for a mirror. `mirror-commands.ts` has their rules, and this file connects those to the node. */

import { revisionOf } from '../../cluster/wanted/revisions.ts';
import { answer, askNode, type Operation, type OperatorContext } from '../context.ts';
import { apply } from './apply.ts';
import { MirrorCommands } from './mirror-commands.ts';
import { currentState, order } from './order.ts';

const MIRROR_ID_DIGITS = 24;

export const createMirror: Operation<'createMirror'> = async (context, request, by) =>
  answer(context.runtime, await commandsOf(context).create(request, by));

export const replaceLeg: Operation<'replaceLeg'> = async (context, request, by) =>
  answer(context.runtime, await commandsOf(context).replace(request, by));

export const trustLeg: Operation<'trustLeg'> = async (context, request, by) =>
  answer(context.runtime, await commandsOf(context).trust(request, by));

export const growMirror: Operation<'growMirror'> = async (context, request, by) =>
  answer(context.runtime, await commandsOf(context).grow(request, by));

export const deleteMirror: Operation<'deleteMirror'> = async (context, request, by) =>
  answer(context.runtime, await commandsOf(context).delete(request, by));

export const verifyMirror: Operation<'verifyMirror'> = async (context, request, by) =>
  answer(context.runtime, await commandsOf(context).verify(request, by));

function commandsOf(context: OperatorContext): MirrorCommands {
  const { runtime } = context;
  return new MirrorCommands({
    currentState: () => currentState(runtime),
    ask: (node, question) => askNode(runtime, node, question),
    order: (command) => order(runtime, command),
    redefine: (definition, by, seen) => {
      const revisions = { [definition.group]: revisionOf(seen, definition.group) };
      const wanted = { groups: [definition], gone: [], capacities: {}, prune: false, revisions };
      return apply(context, { ...wanted, dryRun: false, yes: false }, by);
    },
    randomId: () => runtime.world.secret().slice(-MIRROR_ID_DIGITS),
    pause: (ms) => runtime.world.clock.after(ms),
  });
}
