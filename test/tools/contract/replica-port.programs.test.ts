import { POSTGRESQL, POSTGRESQL_BIN } from '../sandbox/needs.ts';
import { provide } from '../sandbox/packages.ts';
import { replicaContract } from './replica-port.ts';

provide(POSTGRESQL);

const version = Number(/\d+/.exec(POSTGRESQL_BIN));
replicaContract({ version, bin: POSTGRESQL_BIN, user: 'postgres', parameters: {} });
