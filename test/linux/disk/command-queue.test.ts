/** Commands to a path that pauses: they keep their order, and do not pile up. */
import { expect, it } from 'vitest';
import { CommandQueue } from '../../../src/linux/disk/command-queue.ts';
import { playOut } from '../../tools/simulation/microtasks.ts';

function aPath() {
  const queue = new CommandQueue();
  const pause = Promise.withResolvers<void>();
  const sent: string[] = [];
  const send = async (name: string) => {
    const caller = new AbortController();
    const answer = queue.run({ signal: caller.signal, isRead: name.startsWith('read') }, () => {
      sent.push(name);
      return pause.promise.then(() => name);
    });
    await playOut();
    return { answer, giveUp: () => caller.abort() };
  };
  return { queue, sent, send, resume: pause.resolve };
}

it('no command overtakes a change whose caller has given up', async () => {
  const { sent, send, resume } = aPath();
  (await send('register')).giveUp();
  const { answer } = await send('read');
  expect(sent).toEqual(['register']);
  resume();
  expect(await answer).toBe('read');
});

it('a read is overtaken only after its caller has given up', async () => {
  const { sent, send, resume, queue } = aPath();
  const { giveUp } = await send('read');
  await send('register');
  expect(sent).toEqual(['read']);
  giveUp();
  await playOut();
  expect(sent).toEqual(['read', 'register']);
  resume();
  await queue.idle();
});

it('a long pause holds two commands, and those that waited in vain are never sent', async () => {
  const { sent, send, resume, queue } = aPath();
  for (const name of ['read 1', 'read 2']) (await send(name)).giveUp();
  for (const name of ['read 3', 'register']) {
    const { answer, giveUp } = await send(name);
    giveUp();
    expect(await answer).toBeNull();
  }
  let isIdle = false;
  const idle = queue.idle().then(() => {
    isIdle = true;
  });
  await playOut();
  expect(isIdle).toBe(false);
  resume();
  await idle;
  expect(sent).toEqual(['read 1', 'read 2']);
});
