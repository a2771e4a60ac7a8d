/** A name server on a node's loopback device. The file in its argument has a `Zone`, and is read for each question. */
import { createSocket } from 'node:dgram';
import { readFileSync } from 'node:fs';

export type Zone = {
  readonly mode: 'well' | 'silent' | 'failing' | 'denying' | 'slow';
  /** IPv4 addresses, by the first label of the name. */
  readonly hosts: Readonly<Record<string, string>>;
};

/** RFC 1035 §4.1. */
const HEADER_BYTES = 12;
const ANSWER_FLAGS = 0x8180;
const CODES = { well: 0, slow: 0, failing: 2, denying: 3 };
const TYPE_A = 1;
/** A pointer to the question's name, type A, class IN, no time to live, and four bytes. */
const RECORD = [0xc0, HEADER_BYTES, 0, TYPE_A, 0, 1, 0, 0, 0, 0, 0, 4];
const SLOW_MS = 2_000;

const socket = createSocket('udp4', (question, asker) => {
  const { mode, hosts }: Zone = JSON.parse(readFileSync(process.argv[2] ?? '', 'utf8'));
  if (mode === 'silent') return;
  const typeAt = question.indexOf(0, HEADER_BYTES) + 1;
  const label = question.subarray(HEADER_BYTES + 1).subarray(0, question[HEADER_BYTES]);
  const isAnswered = CODES[mode] === 0 && question.readUInt16BE(typeAt) === TYPE_A;
  const address = isAnswered ? hosts[String(label)] : undefined;
  const record = address === undefined ? [] : [...RECORD, ...address.split('.').map(Number)];
  const answer = Buffer.concat([question.subarray(0, typeAt + 4), Buffer.from(record)]);
  answer.writeUInt16BE(ANSWER_FLAGS | CODES[mode], 2);
  answer.fill(0, 6, HEADER_BYTES).writeUInt16BE(address === undefined ? 0 : 1, 6);
  setTimeout(() => socket.send(answer, asker.port, asker.address), mode === 'slow' ? SLOW_MS : 0);
});
socket.bind(53, '127.0.0.1');
