import { postgresqlSorting } from './postgresql-sorting.ts';

postgresqlSorting('postgresql');
