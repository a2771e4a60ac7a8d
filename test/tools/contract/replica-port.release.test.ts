import { provideBuild } from '../sandbox/builds.ts';
import { replicaContract } from './replica-port.ts';

const bin = `${provideBuild('postgresql-18')}/bin`;
const user = 'nobody';
replicaContract({ version: 18, bin, user, parameters: { program: `${bin}/postgres`, user } });
