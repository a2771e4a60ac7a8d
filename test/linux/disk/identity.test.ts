/** The names of a disk. The expected `wwid`s follow from Linux' source, and the `former` ones from feature level 3. */
import { describe, expect, it } from 'vitest';
import { identityOf } from '../../../src/linux/disk/identity.ts';
import { eui, GLOBAL, LOCAL, naa, nameString, ofPort, page, TGT, t10 } from './pages.ts';

const NAA5 = '5000c50012345678';
const NAA2 = '2000c50012345678';
const [EUI8, EUI12, EUI16] = ['11'.repeat(8), '22'.repeat(12), '33'.repeat(16)];
const IQN = 'iqn.2026-01.lab:t,L,0x0000000000000001';

describe('a SCSI disk', () => {
  const namesOf = (data: Buffer) => identityOf({ kind: 'scsi', page: data });

  it.each<[string, Buffer, string, string?]>([
    ['as LIO has it', page(naa(GLOBAL), t10('LIO-ORG\0disk:1\0'), ofPort(NAA5)), `naa.${GLOBAL}`],
    ['as tgt has it', TGT, `naa.${GLOBAL}`, `naa.${LOCAL}`],
    ['with NAA 6 before NAA 5', page(naa(GLOBAL), naa(NAA5)), `naa.${GLOBAL}`],
    ['with NAA 6 and a long EUI', page(naa(GLOBAL), eui(EUI16)), `naa.${GLOBAL}`],
    ['with NAA 5 and a long EUI', page(eui(EUI12), naa(NAA5)), `eui.${EUI12}`, `naa.${NAA5}`],
    ['with NAA 5 and a short EUI', page(naa(NAA5), eui(EUI8)), `naa.${NAA5}`],
    ['with three EUIs', page(eui(EUI8), eui(EUI16), eui(EUI12)), `eui.${EUI16}`, `eui.${EUI8}`],
    [
      'with two NAA 5',
      page(naa('5'.repeat(16)), naa(NAA5)),
      `naa.${NAA5}`,
      `naa.${'5'.repeat(16)}`,
    ],
    ['with a name string', page(naa(GLOBAL), nameString(`${IQN}\0\0`)), IQN, `naa.${GLOBAL}`],
    ['with a name string first', page(nameString(IQN), naa(GLOBAL)), IQN, `naa.${GLOBAL}`],
    [
      'with a name string after a longer text',
      page(t10('x'.repeat(60)), nameString(IQN), naa(NAA5)),
      `naa.${NAA5}`,
    ],
    [
      'with a name string that is none',
      page(naa(GLOBAL), nameString('/dev/disk/by-id/other')),
      `naa.${GLOBAL}`,
    ],
    [
      'with NAA 3 before a text',
      page(naa(LOCAL), t10('ACME    1234')),
      't10.ACME    1234',
      `naa.${LOCAL}`,
    ],
    ['with NAA 3 after a text', page(t10('ACME    1234'), naa(LOCAL)), `naa.${LOCAL}`],
    ['with only NAA 2, which Linux ignores', page(naa(NAA2)), `naa.${NAA2}`],
    ['with a text that blanks fill', page(t10('ATA     X 1  ')), 't10.ATA     X 1'],
    [
      'with a text that zeros fill',
      page(t10('IET     1\0\0')),
      't10.IET     1\\0\\0',
      't10.IET     1',
    ],
    ['with control characters', page(t10('A\t\x01"\\B')), 't10.A\\t\\001"\\B', 't10.A\t\x01"\\B'],
  ])('%s', (_, data, wwid, former = wwid) => {
    expect(namesOf(data)).toEqual({ wwid, former });
  });

  it.each([
    ['only a port', page(ofPort(NAA5))],
    ['an empty answer', Buffer.alloc(0)],
    ['another page', Buffer.of(0, 0x80, 0, 4, 1, 2, 3, 4)],
    ['a designator that is cut short', page(naa(GLOBAL)).subarray(0, 16)],
  ])('gets no name from %s', (_, data) => {
    expect(namesOf(data)).toBeNull();
  });
});

describe('an NVMe namespace', () => {
  const UUID = '0310000000112233445566778899aabbccddeeff';
  const NAMED = 'nvme.1d0f-766f6c2031-454253-0000001a';
  type Given = {
    listed?: string;
    nguid?: string;
    eui64?: string;
    serial?: string;
    blocks?: number;
  };

  function wwidOf({ listed = '', nguid = '', eui64 = '', serial = 'vol 1', blocks = 8 }: Given) {
    const [controller, namespace] = [Buffer.alloc(4_096), Buffer.alloc(4_096)];
    controller.writeUInt16LE(0x1d0f);
    controller.write(`${serial.padEnd(20)}EBS `, 4);
    namespace.writeUInt32LE(blocks);
    namespace.write(nguid, 104, 'hex');
    namespace.write(eui64, 120, 'hex');
    const descriptors = Buffer.from(listed, 'hex');
    return identityOf({ kind: 'nvme', namespaceId: 26, controller, namespace, descriptors })?.wwid;
  }

  it.each<[string, Given, string | undefined]>([
    [
      'with a UUID',
      { listed: `02100000${EUI16}${UUID}` },
      'uuid.00112233-4455-6677-8899-aabbccddeeff',
    ],
    ['with a listed NGUID', { listed: `02100000${EUI16}`, nguid: GLOBAL }, `eui.${EUI16}`],
    [
      'with an NGUID that is not listed',
      { listed: `01080000${EUI8}`, nguid: EUI16 },
      `eui.${EUI16}`,
    ],
    ['with a listed EUI-64', { listed: `01080000${EUI8}`, eui64: NAA5 }, `eui.${EUI8}`],
    ['with an EUI-64 that is not listed', { eui64: EUI8 }, `eui.${EUI8}`],
    ['without an identifier', {}, NAMED],
    ['with an identifier of zeros', { listed: `01080000${'00'.repeat(8)}` }, NAMED],
    ['with a descriptor of a wrong length', { listed: `0104000011111111${UUID}` }, NAMED],
    ['without an identifier and a serial number', { serial: '' }, undefined],
    ['that is not attached', { blocks: 0 }, undefined],
  ])('%s', (_, given, wwid) => {
    expect(wwidOf(given)).toBe(wwid);
  });
});
