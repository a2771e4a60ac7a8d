/** The type `nfs-export`. */
import { z } from 'zod';
import { type Manifest, seconds } from '../../manifest.ts';
import { absolutePath, words } from '../../values.ts';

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

export const manifest: Manifest = {
  summary: 'A directory that NFS clients may mount.',
  class: 'application',
  claims: [
    { parameter: 'directory', kind: 'export' },
    { parameter: 'options', kind: 'fsid' },
  ],
  schema: nfsExportSchema,
  timeouts: seconds({ start: 20, stop: 20, interval: 5, monitor: 10 }),
  descriptions: {
    directory: 'The directory to export.',
    clients: 'The hosts or networks that may mount the export.',
    options: 'Options as in exports(5). They must include fsid=.',
  },
  createAgent: async (tools) => new (await import('./agent.ts')).NfsExportAgent(tools),
};
