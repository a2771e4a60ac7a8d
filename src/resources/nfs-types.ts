/** The parameters of `nfs-server` and `nfs-export`. `nfs.ts` checks their order. Reference: exports(5). */
import { z } from 'zod';
import { absolutePath, ipAddress, words } from './values.ts';

export const nfsServerSchema = z.strictObject({
  directory: absolutePath,
  address: ipAddress,
  threads: z.int().min(1).max(1_024).optional(),
  // The limits of the kernel's NFS server and of its lock manager.
  'grace-seconds': z.int().min(10).max(240).optional(),
});

const OPTIONS = [
  /^(r[ow]|a?sync|(in)?secure(_locks)?|(no)?(hide|crossmnt)|nordirplus|security_label|sign_fh)$/,
  /^(no_)?(wdelay|root_squash|all_squash|subtree_check|auth_nlm|acl|pnfs)$/,
  /^(sec|xprtsec|refer|replicas|reexport|squash_[ug]ids)=.+$|^(mountpoint|mp)(=.+)?$/,
  /^anon[ug]id=-?\d+$|^fsid=(root|\d+|0x[\da-fA-F]+|([\da-fA-F]\W?){32})$/,
];

export const nfsExportSchema = z.strictObject({
  directory: absolutePath,
  clients: words.refine(
    (clients) => clients.every((client) => /^[^\s(),-][^\s(),]*$/.test(client)),
    'expected one host or network in each word, without options',
  ),
  options: words.superRefine((given, context) => {
    const refuse = (message: string) => context.addIssue({ code: 'custom', message });
    const options = given.join().split(',');
    const unknown = options.find((option) => !OPTIONS.some((known) => known.test(option)));
    if (unknown !== undefined) refuse(`exportfs refuses \`${unknown}\`; see exports(5)`);
    else if (!options.some((option) => option.startsWith('fsid='))) {
      refuse('file handles would differ between the nodes; add an option such as fsid=1');
    }
  }),
});
