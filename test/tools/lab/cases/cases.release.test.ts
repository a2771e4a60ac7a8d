import { testCasesOf } from './as-tests.ts';

testCasesOf('release');
