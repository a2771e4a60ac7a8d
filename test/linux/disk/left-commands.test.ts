/** What the kernel lists of commands that nobody waits for any more; the text is of Linux 6.1. */
import { expect, it } from 'vitest';
import { parseUnderWay } from '../../../src/linux/disk/left-commands.ts';

const LIST = `max_active_device=3  def_reserved_size=32768
 >>> device=sg0 0:0:0:0   em=0 sg_tablesize=2048 excl=0 open_cnt=0
   FD(1): timeout=60000ms bufflen=32768 (res)sgat=1 low_dma=0
   cmd_q=1 f_packid=0 k_orphan=0 closed=0
     rb>> act: id=0 blen=24 t_o/elap=60000/340ms sgat=1 op=0x5f
 >>> device=sg1 0:0:0:1   em=0 sg_tablesize=2048 excl=0 open_cnt=1
   FD(1): timeout=60000ms bufflen=32768 (res)sgat=1 low_dma=0
   cmd_q=1 f_packid=0 k_orphan=0 closed=0
     No requests active
 >>> device=sg10 0:0:0:2   em=0 sg_tablesize=2048 excl=0 open_cnt=2
   FD(1): timeout=60000ms bufflen=32768 (res)sgat=1 low_dma=0
   cmd_q=1 f_packid=0 k_orphan=0 closed=0
     rb>> act: id=0 blen=16008 t_o/elap=2000/1ms sgat=1 op=0x5e
   FD(2): timeout=60000ms bufflen=32768 (res)sgat=1 low_dma=0
   cmd_q=1 f_packid=0 k_orphan=0 closed=0
     fin: id=0 blen=24 dur=3ms sgat=1 op=0x5f
     act: id=0 blen=0 t_o/elap=2000/2ms sgat=0 op=0x00
`;

it.each([
  ['sg0', [0x5f]],
  ['sg1', []],
  ['sg10', [0x5e, 0x00]],
  ['sg2', []],
])('%s has %j on its way', (device, commands) => {
  expect(parseUnderWay(LIST, device)).toEqual(commands);
});
