import { expect, test } from 'vitest';
import { seededRandom } from '../../../src/lib/random.ts';
import { Effects } from './effects.ts';
import { FreezableClock } from './freezable-clock.ts';
import { San } from './san.ts';
import { VirtualClock } from './virtual-clock.ts';

test('what a killed daemon has sent to a disk does not arrive after what its successor sends there', async () => {
  const clock = new VirtualClock();
  const san = new San(clock, seededRandom(1), new Effects());
  const arrived: string[] = [];
  const send = (words: string, path: string, lateMs: number): void => {
    const kernel = new FreezableClock(clock);
    const arrive = (): void => void arrived.push(words);
    san.send({ host: 'node1', path, kernel, arrive, answer: () => {}, lateMs, inOrderAt: 'lun' });
  };
  send('late', 'a', 1_000);
  send('next', 'a', 0);
  send('by the other path', 'b', 0);
  await clock.advance(2_000);
  expect(arrived).toEqual(['by the other path', 'late', 'next']);
});

test('commands wait until the last pause of their host is over, and then complete in order', async () => {
  const clock = new VirtualClock();
  const san = new San(clock, seededRandom(1), new Effects());
  const answers: string[] = [];
  const send = (host: string, words: string): void =>
    san.send<string>({
      host,
      path: 'a',
      kernel: new FreezableClock(clock),
      inOrderAt: 'lun',
      arrive: (reply) => reply(`${words} as number ${++arrived}`),
      answer: (answer) => void answers.push(answer),
    });
  let arrived = 0;
  const [endOne, endOther] = [san.pause('node1'), san.pause('node1')];
  send('node1', 'first');
  send('node1', 'second');
  send('node2', 'elsewhere');
  endOne();
  await clock.advance(60_000);
  expect(answers.splice(0)).toEqual(['elsewhere as number 1']);
  endOther();
  await clock.advance(1);
  expect(answers.toSorted()).toEqual(['first as number 2', 'second as number 3']);
});
