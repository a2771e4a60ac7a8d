import { postgresqlStart } from './postgresql-start.ts';

postgresqlStart('postgresql');
