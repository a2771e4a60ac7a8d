/** Reads and writes `dashboard.yaml`: the address, the certificate, the link to Grafana, and the accounts. */
import { existsSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { parseDocument } from 'yaml';
import { z } from 'zod';
import { faultsToError } from '../config/fault.ts';
import { readPart } from '../config/shape.ts';
import { checkText } from '../config/source.ts';
import { HoldfastError, messageOf } from '../lib/error.ts';
import { textOf } from '../lib/text.ts';
import { absolutePath, listenAddress, name } from '../resources/values.ts';
import { ALL } from './page/roles.ts';
import { HASH, randomSecret } from './password.ts';

const groups = z.array(z.union([z.literal(ALL), name], "expected a group, or '*'")).default([]);
const password = z.string().regex(HASH, 'expected a hash from `holdfast dashboard account`');
const account = z.strictObject({ name, password, look: groups, move: groups, define: groups });
export type Account = z.infer<typeof account>;

const schema = z.strictObject({
  listen: listenAddress,
  tls: z.strictObject({ certificate: absolutePath, key: absolutePath }).optional(),
  grafana: z
    .string()
    .regex(/^https?:\/\/\S+$/, 'expected an address that begins with https:// or http://')
    .optional(),
  accounts: z
    .array(account)
    .refine(
      (all) => new Set(all.map((account) => account.name)).size === all.length,
      'two accounts have the same name',
    ),
});
export type Settings = z.infer<typeof schema>;

const NEW_FILE = `# After a change to listen, tls or grafana: systemctl restart holdfast-dashboard
listen: 0.0.0.0:7443
# tls: {certificate: /etc/holdfast/dashboard.crt, key: /etc/holdfast/dashboard.key}
# grafana: https://grafana.example.org/d/holdfast

# \`holdfast dashboard account\` writes these. The role "define" can run any command as root on every node.
accounts: []
`;

export class SettingsFile {
  readonly path: string;
  #last: { readonly text: string; readonly settings: Settings } | null = null;

  constructor(path: string) {
    this.path = path;
  }

  /** Reads the file at each call, so that a removed account loses its rights at once. */
  read(): Settings {
    const text = readPrivate(this.path);
    if (this.#last?.text !== text) this.#last = { text, settings: this.#parse(text) };
    return this.#last.settings;
  }

  /** Creates the file if it is missing. Keeps all other keys and their comments. */
  writeAccounts(accounts: readonly Account[]): void {
    const document = parseDocument(existsSync(this.path) ? readPrivate(this.path) : NEW_FILE);
    document.set('accounts', document.createNode(accounts, { aliasDuplicateObjects: false }));
    const text = document.toString({ lineWidth: 0 });
    this.#parse(text);
    const draft = `${this.path}.${randomSecret()}`;
    try {
      writeFileSync(draft, text, { flag: 'wx', mode: 0o600, flush: true });
      renameSync(draft, this.path);
    } catch (cause) {
      throw new HoldfastError('FILE_UNWRITABLE', { file: this.path, detail: messageOf(cause) });
    }
  }

  #parse(text: string): Settings {
    const { value, faults } = checkText(this.path, text, (source) =>
      readPart(source, [], source.value, schema),
    );
    if (value === null) throw faultsToError(faults);
    return value;
  }
}

/** A user who can write this file can become root, so only its owner may have access. */
function readPrivate(file: string): string {
  let detail = 'other users have access to it';
  try {
    const { mode, uid } = statSync(file);
    if ((mode & 0o077) === 0 && uid === process.getuid?.()) return textOf(readFileSync(file), file);
  } catch (cause) {
    detail = messageOf(cause);
  }
  throw new HoldfastError('DASHBOARD_SETTINGS', { file, detail });
}
